import { latin1Of } from '../model/page.js';
import { ByteWriter } from './byte-writer.js';
import type { LeafValue } from './tree-node.js';

/** Fewer entries than this are sorted by comparing them. */
const COMPARED_COUNT_MAX = 12;
const BYTES_PER_DIGIT = 4;
const WORDS_PER_ENTRY = 4;
const [START, KEY_START, KEY_END, VALUE_LENGTH] = [0, 1, 2, 3];
const REMOVED = 0xffffffff;

/** Entries as a leaf's page has them, side by side, so that a million of them are no objects. Hot path. */
export class LeafEntries {
  readonly out: ByteWriter = new ByteWriter();
  count = 0;
  /** The pages of long values, by the index of their entry. */
  readonly #names: Map<number, string> = new Map();
  #words: Uint32Array = new Uint32Array(256 * WORDS_PER_ENTRY);

  /** An entry without a value stands for the removal of its key. */
  add(key: string, value: LeafValue | undefined): void {
    const { out } = this;
    const start = out.end;
    const keyEnd = out.sized(key).end;
    if (typeof value === 'string') out.varint(2 * value.length).text(value);
    else if (value !== undefined) {
      out.varint(2 * value.length + 1);
      this.#names.set(this.count, value.name);
    }
    this.#note(start, keyEnd - key.length, keyEnd, value === undefined ? REMOVED : value.length);
  }

  addFrom(other: LeafEntries, index: number): void {
    const { out } = this;
    const at = WORDS_PER_ENTRY * index;
    const words = other.#words;
    const from = words[at + START];
    const shift = out.end - from;
    out.appendRange(other.out.bytes, other.out.view, from, other.startOf(index + 1) - from);
    const name = other.nameOf(index);
    if (name !== undefined) this.#names.set(this.count, name);
    this.#note(from + shift, words[at + KEY_START] + shift, words[at + KEY_END] + shift, words[at + VALUE_LENGTH]);
  }

  #note(start: number, keyStart: number, keyEnd: number, valueLength: number): void {
    const at = WORDS_PER_ENTRY * this.count++;
    if (at === this.#words.length) {
      const grown = new Uint32Array(2 * at);
      grown.set(this.#words);
      this.#words = grown;
    }
    const words = this.#words;
    words[at + START] = start;
    words[at + KEY_START] = keyStart;
    words[at + KEY_END] = keyEnd;
    words[at + VALUE_LENGTH] = valueLength;
  }

  clear(): void {
    this.out.end = this.count = 0;
    this.#names.clear();
  }

  /** Where an entry begins in `out`; for `count`, where the last one ends. */
  startOf(index: number): number {
    return index === this.count ? this.out.end : this.#words[WORDS_PER_ENTRY * index + START];
  }

  isRemoval(index: number): boolean {
    return this.#words[WORDS_PER_ENTRY * index + VALUE_LENGTH] === REMOVED;
  }

  nameOf(index: number): string | undefined {
    return this.#names.size === 0 ? undefined : this.#names.get(index);
  }

  keyOf(index: number): string {
    const at = WORDS_PER_ENTRY * index;
    return latin1Of(this.out.bytes, this.#words[at + KEY_START], this.#words[at + KEY_END]);
  }

  /** The bytes of an entry's key and value. */
  sizeOf(index: number): number {
    const at = WORDS_PER_ENTRY * index;
    const words = this.#words;
    return words[at + KEY_END] - words[at + KEY_START] + words[at + VALUE_LENGTH];
  }

  /** Negative if the entry's key comes before this one, and zero if they are equal. */
  compareWith(index: number, key: string): number {
    const { bytes } = this.out;
    const start = this.#words[WORDS_PER_ENTRY * index + KEY_START];
    const length = this.#words[WORDS_PER_ENTRY * index + KEY_END] - start;
    for (let at = 0, end = Math.min(length, key.length); at < end; at++) {
      const order = bytes[start + at] - key.charCodeAt(at);
      if (order !== 0) return order;
    }
    return length - key.length;
  }

  /** Likewise for two entries, whose keys are alike before `depth`. */
  compare(one: number, other: number, depth = 0): number {
    const { bytes } = this.out;
    const words = this.#words;
    const first = words[WORDS_PER_ENTRY * one + KEY_START];
    const second = words[WORDS_PER_ENTRY * other + KEY_START];
    const firstLength = words[WORDS_PER_ENTRY * one + KEY_END] - first;
    const secondLength = words[WORDS_PER_ENTRY * other + KEY_END] - second;
    for (let at = depth, end = Math.min(firstLength, secondLength); at < end; at++) {
      const order = bytes[first + at] - bytes[second + at];
      if (order !== 0) return order;
    }
    return firstLength - secondLength;
  }

  /** The indexes in the order of the keys. Equal keys keep their order. It sorts four bytes at a time, as numbers. */
  order(): Uint32Array {
    const order = new Uint32Array(this.count).map((_, index) => index);
    const pairs = new BigUint64Array(this.count);
    // Little-endian: an index, and above it the digit of its key.
    const halves = new Uint32Array(pairs.buffer);
    const pending = [0, this.count, 0];
    while (pending.length !== 0) {
      const depth = pending.pop() as number;
      const to = pending.pop() as number;
      const from = pending.pop() as number;
      if (this.#isSorted(order, from, to, depth)) continue;
      if (to - from < COMPARED_COUNT_MAX || !this.#fillDigits(halves, order, from, to, depth)) {
        this.#insertionSort(order, from, to, depth);
        continue;
      }
      if (!isAscending(halves, from, to)) pairs.subarray(from, to).sort();
      for (let at = from; at < to; at++) order[at] = halves[2 * at];
      for (let first = from, end = from + 1; first < to; first = end++) {
        while (end < to && halves[2 * end + 1] === halves[2 * first + 1]) end++;
        if (end - first > 1) pending.push(first, end, depth + BYTES_PER_DIGIT);
      }
    }
    return order;
  }

  /** Beyond its end a key counts as zeros. Returns false if all keys end before `depth`. */
  #fillDigits(halves: Uint32Array, order: Uint32Array, from: number, to: number, depth: number): boolean {
    const { bytes } = this.out;
    const words = this.#words;
    let goesOn = false;
    for (let at = from; at < to; at++) {
      const start = words[WORDS_PER_ENTRY * order[at] + KEY_START] + depth;
      const end = words[WORDS_PER_ENTRY * order[at] + KEY_END];
      let digit = 0;
      for (let byte = start; byte < start + BYTES_PER_DIGIT; byte++)
        digit = (digit << 8) | (byte < end ? bytes[byte] : 0);
      halves[2 * at] = order[at];
      halves[2 * at + 1] = digit;
      goesOn ||= start < end;
    }
    return goesOn;
  }

  #isSorted(order: Uint32Array, from: number, to: number, depth: number): boolean {
    for (let at = from + 1; at < to; at++) if (this.compare(order[at - 1], order[at], depth) > 0) return false;
    return true;
  }

  #insertionSort(order: Uint32Array, from: number, to: number, depth: number): void {
    for (let next = from + 1; next < to; next++) {
      const index = order[next];
      let at = next;
      for (; at > from && this.compare(order[at - 1], index, depth) > 0; at--) order[at] = order[at - 1];
      order[at] = index;
    }
  }
}

function isAscending(halves: Uint32Array, from: number, to: number): boolean {
  for (let at = from + 1; at < to; at++) if (halves[2 * at - 1] > halves[2 * at + 1]) return false;
  return true;
}
