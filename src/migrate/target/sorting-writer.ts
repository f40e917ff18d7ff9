import type { KeyEntry } from '../entry.js';
import { BulkWriter } from './bulk-writer.js';
import { fitsIntoRun, SortedRun } from './sorted-run.js';

/** So many strings pass as they come, at first and after each `release`. */
const UNSORTED_ENTRIES = 64;
/** Runs begin small, so that the first keys are stored at once. */
const RUN_BYTES = { first: 16 * 1024, growth: 4, max: 64 * 1024 * 1024 } as const;

/**
 * Writes the short strings of one atomic database in sorted runs. In Redis's order, each would make a checkpoint rewrite
 * a leaf of its own. One run is written while the next fills. The entries of one key keep their order.
 */
export class SortingWriter extends BulkWriter<KeyEntry> {
  #filling: SortedRun | undefined;
  #leaving: SortedRun | undefined;
  #unsortedLeft: number = UNSORTED_ENTRIES;

  override async add(entry: KeyEntry, place: string): Promise<void> {
    if (!fitsIntoRun(entry, place) || this.#unsortedLeft-- > 0) {
      if (this.#holds(entry.key)) await this.release();
      return super.add(entry, place);
    }
    this.#filling ??= new SortedRun(RUN_BYTES.first, entry.database);
    const filling = this.#filling;
    filling.add(entry, place);
    const next = this.#leaving?.take();
    if (next !== undefined) await this.addUnchanging(next.entry, next.place);
    if (!filling.isFull) return;
    await this.#writeAll(this.#leaving);
    this.#leaving = filling;
    this.#filling = new SortedRun(Math.min(RUN_BYTES.growth * filling.capacity, RUN_BYTES.max), entry.database);
  }

  #holds(key: Uint8Array): boolean {
    return this.#filling?.has(key) === true || this.#leaving?.has(key) === true;
  }

  async #writeAll(run: SortedRun | undefined): Promise<void> {
    for (let next = run?.take(); next !== undefined; next = run?.take())
      await this.addUnchanging(next.entry, next.place);
  }

  /** Queues all that is held back, and frees its memory. */
  async release(): Promise<void> {
    const runs = [this.#leaving, this.#filling];
    this.#leaving = this.#filling = undefined;
    this.#unsortedLeft = Math.max(this.#unsortedLeft, UNSORTED_ENTRIES);
    for (const run of runs) await this.#writeAll(run);
  }

  override async settle(key: Uint8Array): Promise<void> {
    if (this.#holds(key)) await this.release();
    await super.settle(key);
  }

  /** Later entries are not held back: a follower that flushes has expiries to meet. */
  override async flush(): Promise<void> {
    this.#unsortedLeft = Number.POSITIVE_INFINITY;
    await this.release().finally(() => super.flush());
  }
}
