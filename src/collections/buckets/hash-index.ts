/** A slot has a hash, a place or 0 if it is free, and a time of use. */
export const WORDS_PER_SLOT = 3;
export const PLACE = 1;
export const USED = 2;

const LOAD_MAX = 0.85;
const LOAD_AFTER_GROWTH = 0.6;
const SPARE_SLOTS = 8;

/**
 * The keys of a range of hashes, as a table with linear probing that keeps them in the order of their hashes. So a scan can begin
 * anywhere. A slot is named by the offset of its first word, and is valid until the next insertion or removal. Hot path.
 *
 * Invariant: the last slot is free, and no slot is free between a key's home and the key.
 */
export class HashIndex {
  words: Int32Array;
  count = 0;
  /** The range from which homes are computed, and where it begins from the next rebuild on. */
  #start = 0;
  #nextStart: number;
  #end: number;
  #homes = 0;
  #homesPerHash = 0;
  /** The slots before this one have been given up. */
  #floor = 0;

  constructor(start: number, end: number, expected: number) {
    this.#nextStart = start;
    this.#end = end;
    this.words = this.#allocate(expected / LOAD_MAX + expected / 8, 0);
  }

  #allocate(homes: number, overflow: number): Int32Array {
    this.#start = this.#nextStart;
    this.#homes = Math.ceil(homes) + SPARE_SLOTS;
    this.#homesPerHash = this.#homes / (this.#end - this.#start);
    this.#floor = 0;
    return new Int32Array(WORDS_PER_SLOT * (this.#homes + SPARE_SLOTS + overflow));
  }

  #homeOf(hash: number): number {
    return Math.max(this.#floor, WORDS_PER_SLOT * (((hash - this.#start) * this.#homesPerHash) | 0));
  }

  /** The first slot that has this hash, or else the one where it would be inserted. */
  seek(hash: number): number {
    const { words } = this;
    let slot = this.#homeOf(hash);
    while (words[slot + PLACE] !== 0 && words[slot] < hash) slot += WORDS_PER_SLOT;
    return slot;
  }

  /** Whether a slot holds a key with this hash. */
  has(slot: number, hash: number): boolean {
    return this.words[slot] === hash && this.words[slot + PLACE] !== 0;
  }

  /** Returns the slot of the new key. */
  insert(hash: number, place: number, used: number): number {
    const { words } = this;
    const slot = this.seek(hash);
    let free = slot;
    while (words[free + PLACE] !== 0) free += WORDS_PER_SLOT;
    if (this.count >= LOAD_MAX * this.#homes || free + WORDS_PER_SLOT === words.length) {
      this.#rebuild();
      return this.insert(hash, place, used);
    }
    for (let at = free - 1; at >= slot; at--) words[at + WORDS_PER_SLOT] = words[at];
    words[slot] = hash;
    words[slot + PLACE] = place;
    words[slot + USED] = used;
    this.count++;
    return slot;
  }

  /** The slots before this one keep their keys. */
  remove(slot: number): void {
    const { words } = this;
    let hole = slot;
    for (let next = hole + WORDS_PER_SLOT; words[next + PLACE] !== 0; next += WORDS_PER_SLOT) {
      if (this.#homeOf(words[next]) > hole) break;
      words[hole] = words[next];
      words[hole + PLACE] = words[next + PLACE];
      words[hole + USED] = words[next + USED];
      hole = next;
    }
    words[hole + PLACE] = 0;
    this.count--;
  }

  /** The first slot that may hold a key. */
  get first(): number {
    return this.#floor;
  }

  /** Gives up the `count` keys before an occupied slot. No lower hash than that slot's may be used afterwards. */
  dropBefore(slot: number, count: number): void {
    this.#floor = slot;
    this.#nextStart = this.words[slot];
    this.count -= count;
  }

  setRange(start: number, end: number): void {
    this.#nextStart = start;
    this.#end = end;
    this.#rebuild();
  }

  #rebuild(): void {
    const old = this.words;
    const first = this.#floor;
    const homes = this.count / LOAD_AFTER_GROWTH;
    let words = this.#allocate(homes, 0);
    let end = 0;
    for (let from = first; from < old.length; from += WORDS_PER_SLOT)
      if (old[from + PLACE] !== 0) end = Math.max(end, this.#homeOf(old[from])) + WORDS_PER_SLOT;
    // Keys that crowd at the end of the range need slots beyond the last home.
    const overflow = end / WORDS_PER_SLOT - this.#homes;
    if (overflow > 0) words = this.#allocate(homes, 2 * overflow);
    end = 0;
    for (let from = first; from < old.length; from += WORDS_PER_SLOT) {
      if (old[from + PLACE] === 0) continue;
      const to = Math.max(end, this.#homeOf(old[from]));
      words[to] = old[from];
      words[to + PLACE] = old[from + PLACE];
      words[to + USED] = old[from + USED];
      end = to + WORDS_PER_SLOT;
    }
    this.words = words;
  }
}
