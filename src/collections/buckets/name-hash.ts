import { wordOf } from '../../model/page.js';

export const SEED_BYTES = 8;

/**
 * HalfSipHash-1-3 (Aumasson and Bernstein) of names with one character for each byte. It is part of the log's format. Whoever lacks
 * the seed cannot choose names that collide, which a seeded FNV or Murmur hash would allow. Hot path.
 */
export class NameHash {
  readonly seed: string;
  readonly #low: number;
  readonly #high: number;

  constructor(seed: string) {
    this.seed = seed;
    this.#low = wordOf(seed, 0);
    this.#high = wordOf(seed, 4);
  }

  /** The upper 31 bits, so that a hash is a small integer to V8. */
  of(name: string): number {
    const { length } = name;
    let a = this.#low;
    let b = this.#high;
    let c = a ^ 0x6c796765;
    let d = b ^ 0x74656462;
    const words = length >>> 2;
    // The whole words, the rest with the length, and three rounds without input.
    for (let round = 0; round < words + 4; round++) {
      let word = 0;
      if (round < words) word = wordOf(name, 4 * round);
      else if (round === words) {
        word = length << 24;
        for (let at = 4 * words; at < length; at++) word |= name.charCodeAt(at) << (8 * (at & 3));
      } else if (round === words + 1) c ^= 0xff;
      d ^= word;
      a = (a + b) | 0;
      b = ((b << 5) | (b >>> 27)) ^ a;
      a = (a << 16) | (a >>> 16);
      c = (c + d) | 0;
      d = ((d << 8) | (d >>> 24)) ^ c;
      a = (a + d) | 0;
      d = ((d << 7) | (d >>> 25)) ^ a;
      c = (c + b) | 0;
      b = ((b << 13) | (b >>> 19)) ^ c;
      c = (c << 16) | (c >>> 16);
      a ^= word;
    }
    return (b ^ d) >>> 1;
  }
}

/** Every hash is below this. */
export const HASH_END: number = 2 ** 31;
