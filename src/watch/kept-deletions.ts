import { DELETIONS_KEPT_LOW_MEMORY_MS } from '../model/limits.js';
import type { Store } from '../storage/store.js';

/**
 * Delays the purge of the last minute's tombstones and expired values while watchers follow this log, and for a minute
 * after. A watcher that comes back within that time resumes without a gap (docs/design/watch.md#gaps).
 */
export class KeptDeletions {
  readonly #store: Store;
  readonly #keptMs: number;
  /** Samples of the log's last LSN over time, oldest first. Empty while no watcher reads this log. */
  #marks: { readonly atMs: number; readonly lsn: number }[] = [];
  #followedMs = 0;

  constructor(store: Store, keptMs: number) {
    this.#store = store;
    this.#keptMs = keptMs;
  }

  onFollowed(nowMs: number): void {
    this.#followedMs = nowMs;
    if (this.#marks.length === 0) this.#mark(nowMs);
  }

  /** Lets tombstones be purged once they are older than the retention time. Returns false once none are retained. */
  tick(nowMs: number): boolean {
    if (this.#marks.length === 0) return false;
    const keptMs = this.#keptNowMs;
    if (nowMs - this.#followedMs > keptMs) {
      this.#marks = [];
      this.#store.partitionVersions.purgeableLsn = Number.POSITIVE_INFINITY;
      this.#store.partitionVersions.expiredKeptMs = 0;
      return false;
    }
    while (this.#marks.length > 1 && nowMs - this.#marks[1].atMs >= keptMs) this.#marks.shift();
    this.#mark(nowMs);
    return true;
  }

  #mark(atMs: number): void {
    this.#marks.push({ atMs, lsn: this.#store.lastLsn });
    this.#store.partitionVersions.purgeableLsn = this.#marks[0].lsn;
    this.#store.partitionVersions.expiredKeptMs = this.#keptNowMs;
  }

  get #keptNowMs(): number {
    return this.#store.isShortOfMemory ? Math.min(this.#keptMs, DELETIONS_KEPT_LOW_MEMORY_MS) : this.#keptMs;
  }
}
