const NO_ITEMS = new Float64Array(0);

/**
 * The keys of one bucket that fall due first, by their hashes. Hot path.
 *
 * Invariant: a key that is not listed is not due before `horizonMs`, and no listed one is due after it.
 */
export class DueList {
  horizonMs: number;
  length = 0;
  readonly #lengthMax: number;
  /** Pairs of a time and a hash, the earliest first. */
  #items: Float64Array = NO_ITEMS;

  constructor(horizonMs: number, lengthMax: number) {
    this.horizonMs = horizonMs;
    this.#lengthMax = lengthMax;
  }

  get bytes(): number {
    return this.#items.byteLength;
  }

  /** No key of the bucket is due before this time. */
  get firstMs(): number {
    return this.length === 0 ? this.horizonMs : this.#items[0];
  }

  timeAt(index: number): number {
    return this.#items[2 * index];
  }

  hashAt(index: number): number {
    return this.#items[2 * index + 1];
  }

  /** Empties the list. */
  reset(horizonMs: number): void {
    this.horizonMs = horizonMs;
    this.length = 0;
  }

  add(dueMs: number, hash: number): void {
    if (dueMs >= this.horizonMs) return;
    if (this.length === this.#lengthMax) {
      const lastMs = this.timeAt(this.length - 1);
      this.horizonMs = Math.max(dueMs, lastMs);
      if (dueMs >= lastMs) return;
      this.length--;
    } else if (2 * this.length === this.#items.length) this.#grow();
    const items = this.#items;
    const at = 2 * this.#countUpTo(dueMs);
    if (at !== 2 * this.length) items.copyWithin(at + 2, at, 2 * this.length);
    items[at] = dueMs;
    items[at + 1] = hash;
    this.length++;
  }

  remove(dueMs: number, hash: number): void {
    if (dueMs > this.horizonMs) return;
    const items = this.#items;
    for (let at = 2 * this.#countUpTo(dueMs) - 2; at >= 0 && items[at] === dueMs; at -= 2) {
      if (items[at + 1] !== hash) continue;
      if (at + 2 !== 2 * this.length) items.copyWithin(at, at + 2, 2 * this.length);
      this.length--;
      return;
    }
  }

  #countUpTo(ms: number): number {
    let low = 0;
    for (let high = this.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#items[2 * middle] <= ms) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #grow(): void {
    const items = new Float64Array(2 * Math.min(this.#lengthMax, 4 + 4 * this.length));
    items.set(this.#items);
    this.#items = items;
  }
}
