import { partitionOfHash } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import {
  RECORD_HEADER_BYTES,
  RecordKind,
  recordBytes,
  recordCounter,
  recordKeyLength,
  recordNode,
} from '../model/record.js';
import type { OutgoingStream } from '../replicas/outgoing-stream.js';
import type { Segment } from '../storage/log/segment.js';
import type { Store } from '../storage/store.js';

/** Deletes expired or evicted values of serial (Paxos-managed) keys, by running Paxos rounds. */
export interface PaxosValueRemover {
  isResponsibleFor(segment: Segment, offset: number, hash: number): boolean;
  remove(segment: Segment, offset: number, hash: number): boolean;
}

export interface RemoverOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  /** The outgoing replication stream to each peer, indexed by member number. */
  readonly streams: readonly (OutgoingStream | undefined)[];
  readonly reachable: (member: number) => boolean;
  readonly serial: PaxosValueRemover;
}

export type Removal = 'removed' | 'skipped' | 'no-capacity';

/** Every replica is responsible for a plain value whose expiry is overdue. */
type RemovalCause = 'eviction' | 'expiry' | 'overdue-expiry';

/**
 * Deletes evicted and expired values on all replicas. One replica does so for all, and never deletes a newer value than
 * the one it saw.
 *
 * For a plain value it writes a tombstone **with the stamp of that value**, and at equal stamps the tombstone wins
 * (docs/decisions/eviction-at-the-stamp-it-saw.md). For a serial value it runs a round that compares the stamp.
 */
export class Remover {
  readonly #options: RemoverOptions;

  constructor(options: RemoverOptions) {
    this.#options = options;
  }

  /**
   * Whether this node is the partition's first reachable replica, and so deletes its plain values for this cause. Expiry is a chore that
   * all replicas share. Eviction is not, since only the preferred replica sees all reads.
   */
  isFirstReachableReplica(partition: number, cause: RemovalCause = 'eviction'): boolean {
    const { sets, self, reachable } = this.#options;
    for (const member of cause === 'eviction' ? sets.preference(partition) : sets.choreOrder(partition)) {
      if (member === self) return true;
      if (reachable(member)) return false;
    }
    return false;
  }

  /** Whether this node is the one to delete the value in the verified record at `offset`. */
  isResponsibleFor(segment: Segment, offset: number, hash: number, cause: RemovalCause = 'eviction'): boolean {
    const { sets, serial } = this.#options;
    if (segment.kindAt(offset) === RecordKind.serial) return serial.isResponsibleFor(segment, offset, hash);
    return cause === 'overdue-expiry'
      ? sets.ofHash(hash).coordinates
      : this.isFirstReachableReplica(partitionOfHash(hash, sets.partitions), cause);
  }

  /**
   * Deletes, on all replicas, the value in the record at `offset`. Skips it if another replica is responsible, or if
   * the key has operations in flight. The caller has verified the record's checksum.
   */
  remove(segment: Segment, offset: number, hash: number, cause: RemovalCause = 'eviction'): Removal {
    const { store, sets, streams, self, serial } = this.#options;
    const { bytes, view } = segment;
    const keyLength = recordKeyLength(view, offset);
    // A client may still wait for a version that is not durable.
    if (segment.lsnAt(offset) > store.durableLsn) return 'skipped';
    if (store.admission(recordBytes(keyLength, 0), RecordKind.tombstone) !== 'ok') return 'no-capacity';
    if (!this.isResponsibleFor(segment, offset, hash, cause)) return 'skipped';
    if (segment.kindAt(offset) === RecordKind.serial)
      return serial.remove(segment, offset, hash) ? 'removed' : 'skipped';
    const [counter, node] = [recordCounter(view, offset), recordNode(view, offset)];
    const keyStart = offset + RECORD_HEADER_BYTES;
    const lsn = store.append(
      RecordKind.tombstone,
      counter,
      node,
      hash,
      bytes,
      keyStart,
      keyLength,
      bytes,
      keyStart,
      0,
      0,
    );
    const { appended } = store;
    for (const member of sets.ofHash(hash).members) {
      if (member !== self) streams[member]?.enqueue(appended.segment, appended.offset, appended.bytes, lsn);
    }
    return 'removed';
  }
}
