/** MurmurHash64A with the seed of Redis's HyperLogLogs. A number of 64 bits is an array: its low half, and its high. */

const [FACTOR_LOW, FACTOR_HIGH] = [0x5bd1e995, 0xc6a4a793];
const SEED = 0xadc83b19;
const [HASH, BLOCK] = [new Uint32Array(2), new Uint32Array(2)];

function multiply(number: Uint32Array): void {
  const low = number[0];
  const lower = (low & 0xffff) * FACTOR_LOW;
  const carry = Math.floor(((low >>> 16) * FACTOR_LOW + Math.floor(lower / 2 ** 16)) / 2 ** 16);
  number[1] = carry + Math.imul(low, FACTOR_HIGH) + Math.imul(number[1], FACTOR_LOW);
  number[0] = Math.imul(low, FACTOR_LOW);
}

/** Mixes the number, shifted down by 47 bits, into itself. */
function fold(number: Uint32Array): void {
  number[0] ^= number[1] >>> 15;
}

/** The little-endian word at an offset, as far as the text has it. */
function wordAt(text: string, offset: number): number {
  let word = 0;
  for (let at = Math.min(offset + 4, text.length) - 1; at >= offset; at--) word = (word << 8) | text.charCodeAt(at);
  return word;
}

/** The result is valid until the next call. Hot path. */
export function murmurHash(text: string): Uint32Array {
  HASH[0] = text.length;
  HASH[1] = 0;
  multiply(HASH);
  HASH[0] ^= SEED;
  for (let at = 0; at < text.length; at += 8) {
    BLOCK[0] = wordAt(text, at);
    BLOCK[1] = wordAt(text, at + 4);
    if (at + 8 <= text.length) {
      multiply(BLOCK);
      fold(BLOCK);
      multiply(BLOCK);
    }
    HASH[0] ^= BLOCK[0];
    HASH[1] ^= BLOCK[1];
    multiply(HASH);
  }
  fold(HASH);
  multiply(HASH);
  fold(HASH);
  return HASH;
}
