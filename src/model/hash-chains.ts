/** An item of a `IntrusiveHashTable`. `following` is the next item in its bucket, and only the table sets it. */
export interface IntrusiveHashItem<T> {
  readonly hash: number;
  following: T | undefined;
}

/**
 * An intrusive hash table for operations in flight: the items themselves form the bucket lists. It is not a `Map`,
 * because a `Map` that resizes leaves its old table to the garbage collector. That table keeps the items and their
 * buffers alive until a major collection, which would then come every few thousand operations. Hot path: `bench -- cas`
 * and `bench -- speed` measure it.
 */
export class IntrusiveHashTable<T extends IntrusiveHashItem<T>> {
  readonly #buckets: (T | undefined)[];
  readonly #mask: number;
  size = 0;

  /**
   * Creates a table with a fixed number of `buckets`, which must be a power of two. It can hold any number of items.
   */
  constructor(buckets: number) {
    this.#buckets = Array.from({ length: buckets }, () => undefined);
    this.#mask = buckets - 1;
  }

  /** The first item in the bucket for `hash`. Walk the bucket through `following`; its items may have other hashes. */
  first(hash: number): T | undefined {
    return this.#buckets[hash & this.#mask];
  }

  /** True if there is certainly no item with this hash; false if there may be one. Hot path. */
  isBucketEmpty(hash: number): boolean {
    return this.size === 0 || this.#buckets[hash & this.#mask] === undefined;
  }

  /** Inserts an item, which must not already be in the table. */
  add(item: T): void {
    const bucket = item.hash & this.#mask;
    item.following = this.#buckets[bucket];
    this.#buckets[bucket] = item;
    this.size++;
  }

  /** Removes an item from the table; does nothing if it is not there. */
  remove(item: T): void {
    const bucket = item.hash & this.#mask;
    let before = this.#buckets[bucket];
    if (before === item) this.#buckets[bucket] = item.following;
    else {
      while (before !== undefined && before.following !== item) before = before.following;
      if (before === undefined) return;
      before.following = item.following;
    }
    // Otherwise a removed item would keep the next one alive until it is collected itself.
    item.following = undefined;
    this.size--;
  }

  all(): T[] {
    const items: T[] = [];
    if (this.size === 0) return items;
    for (const first of this.#buckets) {
      for (let item = first; item !== undefined; item = item.following) items.push(item);
    }
    return items;
  }
}
