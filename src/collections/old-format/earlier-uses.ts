import { NameHash, SEED_BYTES } from '../buckets/name-hash.js';

const GENERATION_SIZE = 8192;
/** The memory of an entry in a `Map`, with its number. */
const ENTRY_BYTES = 48;
/** Names that collide share a time of use, which only makes eviction less exact. */
const HASH = new NameHash('\0'.repeat(SEED_BYTES));

/** When keys of a tree that are no longer open were last used. It remembers the latest 8,192 at least, and twice as many at most. */
export class EarlierUses {
  /** By the hash of the name, so that long names take no more memory. */
  #newer: Map<number, number> = new Map();
  #older: Map<number, number> = new Map();

  get bytes(): number {
    return ENTRY_BYTES * (this.#newer.size + this.#older.size);
  }

  /** Unix milliseconds; 0 if the key is unknown. */
  get(name: string): number {
    const hash = HASH.of(name);
    return this.#newer.get(hash) ?? this.#older.get(hash) ?? 0;
  }

  set(name: string, usedMs: number): void {
    if (this.#newer.size === GENERATION_SIZE) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
    this.#newer.set(HASH.of(name), usedMs);
  }
}
