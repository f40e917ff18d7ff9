import { latin1Of } from '../../../model/page.js';

const CACHED_BYTES_MAX = 11;
const SLOT_BITS = 9;

/** Names of commands and options recur. A string that is reused need not be made, nor hashed for a lookup. */
const words: string[] = new Array(2 ** SLOT_BITS).fill('');
/** For each word three numbers, which hold its length and its bytes. */
const packed: Int32Array = new Int32Array(3 * 2 ** SLOT_BITS);

/** The word of a request in `bytes[start, end)`, with one character for each byte. Hot path. */
export function wordAt(bytes: Uint8Array, start: number, end: number): string {
  if (end - start > CACHED_BYTES_MAX) return latin1Of(bytes, start, end);
  let first = 0;
  let second = 0;
  let third = end - start;
  for (let at = start; at < end; at++) {
    first = (first << 8) | (second >>> 24);
    second = (second << 8) | (third >>> 24);
    third = (third << 8) | bytes[at];
  }
  const slot = Math.imul(first ^ Math.imul(second, 31) ^ third, 0x9e3779b1) >>> (32 - SLOT_BITS);
  const at = 3 * slot;
  if (packed[at] !== first || packed[at + 1] !== second || packed[at + 2] !== third) {
    words[slot] = latin1Of(bytes, start, end);
    packed[at] = first;
    packed[at + 1] = second;
    packed[at + 2] = third;
  }
  return words[slot];
}
