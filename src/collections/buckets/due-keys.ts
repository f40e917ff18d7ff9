import { WORK_COSTS } from '../work.js';
import type { Bucket } from './bucket.js';
import { type HashIndex, PLACE, WORDS_PER_SLOT } from './hash-index.js';
import type { KeyTable } from './key-table.js';

/** After this much fuel a search leaves the other buckets to the next. */
const SEARCH_FUEL_MAX = 400_000;

/** Finds the keys of an atomic database that are due (docs/design/atomic-databases.md#expiry). Hot path. */
export class DueKeys {
  readonly #table: KeyTable;
  /** A lower bound of the buckets' first times; undefined while it must be looked up. */
  #firstMs: number | undefined = undefined;

  constructor(table: KeyTable) {
    this.#table = table;
  }

  /** No key is due before this time. */
  get firstMs(): number {
    if (this.#firstMs !== undefined) return this.#firstMs;
    let firstMs = Number.POSITIVE_INFINITY;
    for (const { due } of this.#table.directory.buckets) firstMs = Math.min(firstMs, due.firstMs);
    this.#firstMs = firstMs;
    return firstMs;
  }

  /** A time of 0 is none. */
  change({ due }: Bucket, hash: number, fromMs: number, toMs: number): void {
    if (fromMs === toMs) return;
    if (fromMs !== 0) due.remove(fromMs, hash);
    if (toMs === 0) return;
    due.add(toMs, hash);
    if (this.#firstMs !== undefined && toMs < this.#firstMs) this.#firstMs = toMs;
  }

  /** A replay does not know the time that the key had. */
  onReplayed({ due }: Bucket, dueMs: number): void {
    due.reset(Math.min(due.firstMs, dueMs || Number.POSITIVE_INFINITY));
    this.#firstMs = undefined;
  }

  /** The names of up to `most` keys whose `dueMs` has come. */
  names(nowMs: number, most: number): string[] {
    const names: string[] = [];
    if (this.firstMs > nowMs) return names;
    const { directory, pages } = this.#table;
    const end = pages.work.spent + SEARCH_FUEL_MAX;
    this.#firstMs = undefined;
    for (const bucket of directory.buckets) {
      const { due } = bucket;
      if (due.firstMs > nowMs) continue;
      const index = this.#table.indexOf(bucket);
      if (due.horizonMs <= nowMs && due.length < most - names.length) this.#refill(bucket, index);
      for (let at = 0; at < due.length && due.timeAt(at) <= nowMs && names.length < most; at++)
        this.#addNames(bucket, index, due.hashAt(at), nowMs, names);
      if (names.length >= most || pages.work.spent >= end) break;
    }
    return names;
  }

  #addNames(bucket: Bucket, index: HashIndex, hash: number, nowMs: number, names: string[]): void {
    const table = this.#table;
    table.pages.work.spent += WORK_COSTS.visit;
    for (let slot = index.seek(hash); index.has(slot, hash); slot += WORDS_PER_SLOT) {
      const { dueMs } = table.point(bucket, index.words[slot + PLACE]);
      if (dueMs !== 0 && dueMs <= nowMs) names.push(table.name);
    }
  }

  #refill(bucket: Bucket, { words, first, count }: HashIndex): void {
    const table = this.#table;
    bucket.due.reset(Number.POSITIVE_INFINITY);
    for (let slot = first; slot < words.length; slot += WORDS_PER_SLOT) {
      const dueMs = words[slot + PLACE] === 0 ? 0 : table.point(bucket, words[slot + PLACE]).dueMs;
      if (dueMs !== 0) bucket.due.add(dueMs, words[slot]);
    }
    table.pages.work.spent += count * WORK_COSTS.record;
  }
}
