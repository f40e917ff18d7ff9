import type { Store } from '../storage/store.js';

/** How long tombstones are kept for watchers while they crowd a node or an application: still far longer than `WATCH_IDLE_MS`. */
const DELETIONS_KEPT_LOW_MEMORY_MS = 5000;

/**
 * Delays the purge of the last minute's tombstones and expired values while watchers follow this log, and for a minute
 * after. A watcher that comes back within that time resumes without a gap (docs/design/watch.md#gaps).
 */
export class TombstoneRetention {
  readonly #store: Store;
  readonly #keptMs: number;
  /** Samples of the log's last LSN over time, oldest first. Empty while no watcher reads this log. */
  #logEndSamples: { readonly atMs: number; readonly lsn: number }[] = [];
  #followedMs = 0;

  constructor(store: Store, keptMs: number) {
    this.#store = store;
    this.#keptMs = keptMs;
  }

  onLogReadByWatcher(nowMs: number): void {
    this.#followedMs = nowMs;
    if (this.#logEndSamples.length === 0) this.#sampleLogEnd(nowMs);
  }

  /** Lets tombstones be purged once they are older than the retention time. Returns false once none are retained. */
  tick(nowMs: number): boolean {
    if (this.#logEndSamples.length === 0) return false;
    const keptMs = this.#currentRetentionMs;
    if (nowMs - this.#followedMs > keptMs) {
      this.#logEndSamples = [];
      this.#store.partitionVersions.purgeableLsn = Number.POSITIVE_INFINITY;
      this.#store.partitionVersions.expiredKeptMs = 0;
      return false;
    }
    while (this.#logEndSamples.length > 1 && nowMs - this.#logEndSamples[1].atMs >= keptMs) this.#logEndSamples.shift();
    this.#sampleLogEnd(nowMs);
    return true;
  }

  #sampleLogEnd(atMs: number): void {
    this.#logEndSamples.push({ atMs, lsn: this.#store.lastLsn });
    this.#store.partitionVersions.purgeableLsn = this.#logEndSamples[0].lsn;
    this.#store.partitionVersions.expiredKeptMs = this.#currentRetentionMs;
  }

  get #currentRetentionMs(): number {
    return this.#store.needsPurges ? Math.min(this.#keptMs, DELETIONS_KEPT_LOW_MEMORY_MS) : this.#keptMs;
  }
}
