const CACHE_SLOTS = 256;
/** The number of trailing bytes of a cache key that are hashed, together with its length, to choose its slot. */
const HASHED_BYTES = 8;
/** Byte strings up to this length are compared in a JavaScript loop, which is faster for them than `Buffer.compare`. */
const SHORT_BYTES = 64;

/**
 * A small direct-mapped cache keyed by byte strings ("words"). A lookup allocates nothing. Words that share a slot
 * evict each other.
 */
export class ByteStringCache<Value> {
  readonly #words: (Uint8Array | undefined)[] = new Array(CACHE_SLOTS).fill(undefined);
  readonly #values: (Value | undefined)[] = new Array(CACHE_SLOTS).fill(undefined);

  /** Looks up the word `bytes[start, start + length)`. Hot path. */
  get(bytes: Uint8Array, start = 0, length: number = bytes.length): Value | undefined {
    const slot = slotOf(bytes, start, length);
    return equalsByteRange(this.#words[slot], bytes, start, length) ? this.#values[slot] : undefined;
  }

  /** Caches `value` under the byte string `word`, which is not copied and so must not be modified afterwards. */
  set(word: Uint8Array, value: Value): void {
    const slot = slotOf(word, 0, word.length);
    this.#words[slot] = word;
    this.#values[slot] = value;
  }

  clear(): void {
    this.#words.fill(undefined);
    this.#values.fill(undefined);
  }
}

/** Whether `word` equals `bytes[start, start + length)`. Hot path. */
export function equalsByteRange(
  word: Uint8Array | undefined,
  bytes: Uint8Array,
  start = 0,
  length: number = bytes.length,
): boolean {
  if (word === undefined || word.length !== length) return false;
  if (length > SHORT_BYTES && length === bytes.length) return Buffer.compare(word, bytes) === 0;
  for (let at = 0; at < length; at++) if (word[at] !== bytes[start + at]) return false;
  return true;
}

function slotOf(bytes: Uint8Array, start: number, length: number): number {
  let hash = length;
  for (let at = Math.max(0, length - HASHED_BYTES); at < length; at++) {
    hash = Math.imul(hash ^ bytes[start + at], 0x9e3779b1);
  }
  return hash >>> 24;
}
