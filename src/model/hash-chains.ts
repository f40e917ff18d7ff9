/** An item of a `IntrusiveHashTable`. Only the table sets its neighbours, and its bucket, which is -1 outside the table. */
export interface IntrusiveHashItem<T> {
  following: T | undefined;
  preceding: T | undefined;
  bucket: number;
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
  add(item: T, hash: number): void {
    item.bucket = hash & this.#mask;
    item.following = this.#buckets[item.bucket];
    if (item.following !== undefined) item.following.preceding = item;
    this.#buckets[item.bucket] = item;
    this.size++;
  }

  /** Removes an item from the table; does nothing if it is not there. */
  remove(item: T): void {
    const { preceding, following, bucket } = item;
    if (bucket === -1) return;
    if (preceding === undefined) this.#buckets[bucket] = following;
    else preceding.following = following;
    if (following !== undefined) following.preceding = preceding;
    item.bucket = -1;
    item.preceding = undefined;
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
