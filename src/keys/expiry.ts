import { keyHash } from '@memdb/protocol';
import { EARLY_DELETION_THRESHOLD_BYTES } from '../model/limits.js';
import { RECORD_HEADER_BYTES, RecordKind, recordKeyLength } from '../model/record.js';
import type { Turn } from '../ports/turn.js';
import { verifyRecord } from '../storage/log/verify-record.js';
import type { Store } from '../storage/store.js';
import type { Remover } from './remover.js';

/**
 * Index slots scanned for expired values per tick: 100 ns each at worst, 0.4 ms; a million keys take 6 s. The lower rate
 * applies while only the metric `expired_keys` needs the result.
 */
const EXPIRY_SCAN_SLOTS_PER_TICK = 4096;
const EXPIRY_COUNT_SLOTS_PER_TICK = 256;

/** The most expired values that a node deletes early (before the periodic purge) in one tick: 25,000 a second. */
const EXPIRED_VALUES_DELETED_PER_TICK = 512;

export interface ExpiryOptions {
  readonly hashSeed: number;
  readonly store: Store;
  readonly turn: Turn;
  readonly remover: Remover;
  /** Whether purging (the cluster-wide erasure of deleted and expired keys) is blocked, as by an unreachable member. */
  readonly isPurgeBlocked: () => boolean;
}

/**
 * Deletes some expired values early, ahead of the periodic purge (docs/design/quorum.md#expiry-and-eviction): large
 * values while memory is low, and values of Paxos-managed keys while clients watch for changes, since a client may be
 * waiting for a lock to expire.
 */
export class Expiry {
  readonly #options: ExpiryOptions;

  constructor(options: ExpiryOptions) {
    this.#options = options;
  }

  /** An estimate of the bytes that expired values are about to free. */
  get reclaimableBytes(): number {
    return this.#options.store.expired.bytes(this.#options.isPurgeBlocked());
  }

  /** Whether a watcher or a write may be waiting for values to expire. */
  get isUrgent(): boolean {
    const { store } = this.#options;
    return store.partitionVersions.expiredKeptMs !== 0 || store.isShortOfMemory;
  }

  /** A node at rest does several `ticks` at once. */
  tick(ticks = 1): void {
    const { store, turn, remover, hashSeed } = this.#options;
    const isShort = store.isShortOfMemory;
    const isWatched = store.partitionVersions.expiredKeptMs !== 0;
    const wanted = (kind: number, bytes: number): boolean =>
      (isShort && bytes > EARLY_DELETION_THRESHOLD_BYTES) || (isWatched && kind === RecordKind.serial);
    const slots = isWatched || store.isNearLimits ? EXPIRY_SCAN_SLOTS_PER_TICK : ticks * EXPIRY_COUNT_SLOTS_PER_TICK;
    let left = EXPIRED_VALUES_DELETED_PER_TICK;
    for (const { segment, offset } of store.expired.scanForExpired(slots, turn.wallMs, wanted)) {
      verifyRecord(segment, offset);
      const { bytes, view } = segment;
      const hash = keyHash(bytes, view, offset + RECORD_HEADER_BYTES, recordKeyLength(view, offset), hashSeed);
      const outcome = remover.remove(segment, offset, hash);
      if (outcome === 'no-capacity' || (outcome === 'removed' && --left === 0)) return;
    }
  }
}
