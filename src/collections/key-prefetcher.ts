import type { Entry } from './entry.js';

export interface PrefetchedKey {
  readonly name: string;
  readonly entry: Entry;
  /** Its place in the prefetcher's table, unless another key has taken that. */
  slot: number;
}

const SLOTS_PER_KEY_MIN = 4;
const SLOTS_MAX: number = 2 ** 17;

/** Keeps the compiler from dropping the reads that only fill the processor's cache. */
const touched = new Int32Array(1);

/**
 * Finds many open keys at once. One lookup in a large `Map` waits for memory about eight times in a row. Here each loop
 * takes one such step for all keys, so those waits overlap. The table is only a cache of the map. Hot path.
 */
export class KeyPrefetcher<Key extends PrefetchedKey> {
  readonly #all: ReadonlyMap<string, Key>;
  /** Its length is a power of two. */
  #table: (Key | undefined)[] = [undefined];

  constructor(all: ReadonlyMap<string, Key>) {
    this.#all = all;
  }

  find(names: readonly string[]): (Key | undefined)[] {
    const wanted = Math.min(SLOTS_PER_KEY_MIN * this.#all.size, SLOTS_MAX);
    if (this.#table.length < wanted) this.#table = new Array(2 ** Math.ceil(Math.log2(wanted))).fill(undefined);
    const table = this.#table;
    const slots = names.map((name) => hashOf(name) & (table.length - 1));
    const keys = slots.map((slot) => table[slot]);
    let sum = 0;
    for (const key of keys) if (key !== undefined) sum += key.name.length + key.entry.type;
    for (const key of keys) if (key !== undefined) sum += key.entry.touch();
    touched[0] = sum;
    for (let at = 0; at < names.length; at++) {
      if (keys[at]?.name === names[at]) continue;
      const key = this.#all.get(names[at]);
      keys[at] = key;
      if (key === undefined) continue;
      key.slot = slots[at];
      table[key.slot] = key;
    }
    return keys;
  }

  /** Call when a key leaves the map. */
  forget(key: Key): void {
    if (this.#table[key.slot] === key) this.#table[key.slot] = undefined;
  }
}

/** FNV-1a of the end, where names differ most. */
function hashOf(name: string): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = Math.max(0, name.length - 48); at < name.length; at++)
    hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  return hash ^ (hash >>> 15);
}
