import { strict as assert } from 'node:assert';
import type { LamportClock } from '../../model/lamport-clock.js';
import { EXPIRED_PURGE_AFTER_MS, PURGE_INTERVAL_MS, PURGE_KEYS_PER_TICK } from '../../model/limits.js';
import type { Store } from '../../storage/store.js';
import type { ComparisonMetrics } from './metrics.js';
import type { PeerComparison } from './peer-comparison.js';

export interface PurgerOptions {
  readonly store: Store;
  readonly lamport: LamportClock;
  readonly counters: ComparisonMetrics;
  /** For each partition that this node owns: its other owners. */
  readonly others: ReadonlyMap<number, readonly number[]>;
  /** By member number. */
  readonly peers: readonly (PeerComparison | undefined)[];
}

/**
 * Purges tombstones and expired values (docs/design/copies.md#purging-deletions).
 *
 * - It acts on this node's own evidence only: in this epoch, the node has compared equal with every other owner, over
 *   durable records, after it held the record to be erased. So no owner holds an older version of that key.
 * - At that moment each owner's clock was past the new purge watermark, and its log had every version that it had
 *   coordinated below it. So this node holds, or knows to be deleted, every version up to the watermark. That makes it
 *   safe to answer for an absent key with the watermark, and to refuse versions up to it.
 * - It never adopts another node's watermark, and never drops a version because it lies below one.
 */
export class Purger {
  readonly #options: PurgerOptions;
  /** Partitions for which new evidence came. */
  readonly #due: Set<number> = new Set();
  /** By partition: when it was last purged, or seen with nothing to purge. */
  readonly #cleanMs: Map<number, number> = new Map();
  readonly #triedMs: Map<number, number> = new Map();
  #lookMs = 0;

  constructor(options: PurgerOptions) {
    this.#options = options;
  }

  /** New evidence about a partition. */
  onEqual(partition: number): void {
    if (this.#options.store.audit.mortalOf(partition) !== 0) this.#due.add(partition);
  }

  /** Purges some of the due partitions. `wallMs` is only used to judge expiry. */
  tick(nowMs: number, wallMs: number): void {
    const { store } = this.#options;
    if (nowMs >= this.#lookMs) this.#look(nowMs);
    let walked = 0;
    for (const partition of this.#due) {
      if (nowMs - (this.#triedMs.get(partition) ?? Number.NEGATIVE_INFINITY) < PURGE_INTERVAL_MS) continue;
      if (walked !== 0 && walked + store.audit.keysOf(partition) > PURGE_KEYS_PER_TICK) return;
      walked += store.audit.keysOf(partition);
      this.#due.delete(partition);
      this.#triedMs.set(partition, nowMs);
      this.#purge(partition, nowMs, wallMs);
    }
  }

  /** The longest time, in milliseconds, that a partition has been waiting for a purge. */
  oldestMs(nowMs: number): number {
    let oldest = 0;
    for (const cleanMs of this.#cleanMs.values()) oldest = Math.max(oldest, nowMs - cleanMs);
    return oldest;
  }

  /** Partitions with something to purge for which there is no evidence about a member yet. */
  blockedBy(member: number): number {
    const { store, others, peers } = this.#options;
    let blocked = 0;
    for (const [partition, members] of others) {
      if (!members.includes(member) || store.audit.mortalOf(partition) === 0) continue;
      if (peers[member]?.canCompare !== true || peers[member].evidenceOf(partition) === 0) blocked++;
    }
    return blocked;
  }

  /** Notes which partitions have nothing to purge. Those without another owner are due without evidence. */
  #look(nowMs: number): void {
    const { store, others } = this.#options;
    this.#lookMs = nowMs + PURGE_INTERVAL_MS;
    for (const [partition, members] of others) {
      if (store.audit.mortalOf(partition) === 0 || !this.#cleanMs.has(partition)) this.#cleanMs.set(partition, nowMs);
      else if (members.length === 0) this.#due.add(partition);
    }
  }

  #purge(partition: number, nowMs: number, wallMs: number): void {
    const { store, lamport, counters, others, peers } = this.#options;
    const members = others.get(partition);
    // Such a partition has no other owners on record, so it would be purged without any evidence.
    assert(members !== undefined, `partition ${partition} is to be purged by a node that does not own it`);
    let evidenceLsn = store.syncedLsn;
    let clock = lamport.current;
    for (const member of members) {
      // A disconnected owner blocks the purge, because its clock has a say in what has expired.
      if (peers[member]?.canCompare !== true) return;
      evidenceLsn = Math.min(evidenceLsn, peers[member]?.evidenceOf(partition) ?? 0);
      clock = Math.min(clock, peers[member]?.peerCounter ?? 0);
    }
    if (evidenceLsn === 0) return;
    const purged = store.audit.purge(partition, evidenceLsn, wallMs - EXPIRED_PURGE_AFTER_MS, clock);
    if (purged === 0) return;
    counters.purged.value += purged;
    this.#cleanMs.set(partition, nowMs);
  }
}
