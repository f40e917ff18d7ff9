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
   * Whether this node is the first reachable replica in the partition's order of chores, and so responsible for deleting its evicted and
   * expired non-Paxos values.
   */
  isFirstReachableReplica(partition: number): boolean {
    const { sets, self, reachable } = this.#options;
    for (const member of sets.choreOrder(partition)) {
      if (member === self) return true;
      if (reachable(member)) return false;
    }
    return false;
  }

  /** Whether this node is the one to delete the value in the verified record at `offset`. */
  isResponsibleFor(segment: Segment, offset: number, hash: number): boolean {
    const { sets, serial } = this.#options;
    return segment.kindAt(offset) === RecordKind.serial
      ? serial.isResponsibleFor(segment, offset, hash)
      : this.isFirstReachableReplica(partitionOfHash(hash, sets.partitions));
  }

  /**
   * Deletes, on all replicas, the value in the record at `offset`. Skips it if another replica is responsible, or if
   * the key has operations in flight. Every replica is responsible for a plain value that `isOverdue`. The caller has verified the
   * record's checksum.
   */
  remove(segment: Segment, offset: number, hash: number, isOverdue = false): 'removed' | 'skipped' | 'no-capacity' {
    const { store, sets, streams, self, serial } = this.#options;
    const { bytes, view } = segment;
    const keyLength = recordKeyLength(view, offset);
    // A client may still wait for a version that is not durable.
    if (segment.lsnAt(offset) > store.durableLsn) return 'skipped';
    if (store.admission(recordBytes(keyLength, 0), RecordKind.tombstone) !== 'ok') return 'no-capacity';
    const isSerial = segment.kindAt(offset) === RecordKind.serial;
    if (!(isOverdue && !isSerial ? sets.ofHash(hash).coordinates : this.isResponsibleFor(segment, offset, hash)))
      return 'skipped';
    if (isSerial) return serial.remove(segment, offset, hash) ? 'removed' : 'skipped';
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
