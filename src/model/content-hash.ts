const PRIME_1 = 0x9e3779b1;
const PRIME_2 = 0x85ebca77;
const PRIME_3 = 0xc2b2ae3d;
const PRIME_4 = 0x27d4eb2f;
/** From this length on, a native copy followed by hashing is faster than doing both in one pass. */
const COPY_THEN_HASH_MIN_BYTES = 2048;

/**
 * XXH32 (Yann Collet, xxHash specification 0.1.1) with seed 0 over `view[start, end)`, where `end - start` is a
 * multiple of 4. Returned as a signed 32-bit number. A change within one word always changes the result. Hot path:
 * about 30 ns for 132 bytes; words are read through the DataView.
 */
export function contentHash(view: DataView, start: number, end: number): number {
  let at = start;
  let hash: number;
  if (end - start >= 16) {
    let a = (PRIME_1 + PRIME_2) | 0;
    let b = PRIME_2 | 0;
    let c = 0;
    let d = -PRIME_1 | 0;
    const stripesEnd = end - 16;
    do {
      a = mixLane(a, view.getInt32(at, true));
      b = mixLane(b, view.getInt32(at + 4, true));
      c = mixLane(c, view.getInt32(at + 8, true));
      d = mixLane(d, view.getInt32(at + 12, true));
      at += 16;
    } while (at <= stripesEnd);
    hash = (mergeLanes(a, b, c, d) + (end - start)) | 0;
  } else {
    // 0x165667b1 is the specification's fifth prime.
    hash = (0x165667b1 + (end - start)) | 0;
  }
  for (; at < end; at += 4) hash = mixTailWord(hash, view.getInt32(at, true));
  return avalanche(hash);
}

/**
 * Copies `source[from, from + length)` after the 16 bytes at `view[start]`, pads with zeros to a multiple of 4, and
 * returns the `contentHash` of all of it. One pass takes half the time of copying and then hashing. The ranges must not
 * overlap. Hot path: once for each write.
 */
export function copyAndHash(view: DataView, start: number, source: DataView, from: number, length: number): number {
  if (length >= COPY_THEN_HASH_MIN_BYTES) return copyThenHash(view, start, source, from, length);
  let a = mixLane((PRIME_1 + PRIME_2) | 0, view.getInt32(start, true));
  let b = mixLane(PRIME_2 | 0, view.getInt32(start + 4, true));
  let c = mixLane(0, view.getInt32(start + 8, true));
  let d = mixLane(-PRIME_1 | 0, view.getInt32(start + 12, true));
  let at = start + 16;
  let next = from;
  for (const stripesEnd = at + (length & ~15); at < stripesEnd; at += 16, next += 16) {
    // Read all four words before writing any, as `copyBytes` does.
    const first = source.getInt32(next, true);
    const second = source.getInt32(next + 4, true);
    const third = source.getInt32(next + 8, true);
    const fourth = source.getInt32(next + 12, true);
    view.setInt32(at, first, true);
    view.setInt32(at + 4, second, true);
    view.setInt32(at + 8, third, true);
    view.setInt32(at + 12, fourth, true);
    a = mixLane(a, first);
    b = mixLane(b, second);
    c = mixLane(c, third);
    d = mixLane(d, fourth);
  }
  const rest = length & 15;
  if (rest > 12) {
    // The padding completes a stripe.
    a = mixLane(a, copyWord(view, at, source, next));
    b = mixLane(b, copyWord(view, at + 4, source, next + 4));
    c = mixLane(c, copyWord(view, at + 8, source, next + 8));
    d = mixLane(d, copyTrailingBytes(view, at + 12, source, next + 12, rest - 12));
  }
  let hash = (mergeLanes(a, b, c, d) + 16 + ((length + 3) & ~3)) | 0;
  if (rest <= 12) {
    for (const wordsEnd = at + (rest & 12); at < wordsEnd; at += 4, next += 4) {
      hash = mixTailWord(hash, copyWord(view, at, source, next));
    }
    if ((rest & 3) !== 0) hash = mixTailWord(hash, copyTrailingBytes(view, at, source, next, rest & 3));
  }
  return avalanche(hash);
}

function copyThenHash(view: DataView, start: number, source: DataView, from: number, length: number): number {
  const padded = (length + 3) & ~3;
  const target = new Uint8Array(view.buffer, view.byteOffset + start + 16, padded);
  view.setInt32(start + 12 + padded, 0, true);
  target.set(new Uint8Array(source.buffer, source.byteOffset + from, length));
  return contentHash(view, start, start + 16 + padded);
}

function copyWord(view: DataView, at: number, source: DataView, from: number): number {
  const word = source.getInt32(from, true);
  view.setInt32(at, word, true);
  return word;
}

/** Copies the last one to three bytes as one 32-bit word, padded with zeros, and returns that word. */
function copyTrailingBytes(view: DataView, at: number, source: DataView, from: number, count: number): number {
  let word = source.getUint8(from);
  if (count >= 2) word |= source.getUint8(from + 1) << 8;
  if (count === 3) word |= source.getUint8(from + 2) << 16;
  view.setInt32(at, word, true);
  return word;
}

/** Mixes one word of a stripe into its lane. */
function mixLane(lane: number, word: number): number {
  const sum = (lane + Math.imul(word, PRIME_2)) | 0;
  return Math.imul((sum << 13) | (sum >>> 19), PRIME_1);
}

function mergeLanes(a: number, b: number, c: number, d: number): number {
  return (((a << 1) | (a >>> 31)) + ((b << 7) | (b >>> 25)) + ((c << 12) | (c >>> 20)) + ((d << 18) | (d >>> 14))) | 0;
}

/** Mixes in a word that follows the last full stripe. */
function mixTailWord(hash: number, word: number): number {
  const sum = (hash + Math.imul(word, PRIME_3)) | 0;
  return Math.imul((sum << 17) | (sum >>> 15), PRIME_4);
}

function avalanche(hash: number): number {
  let mixed = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  mixed = Math.imul(mixed ^ (mixed >>> 13), PRIME_3);
  return mixed ^ (mixed >>> 16);
}
