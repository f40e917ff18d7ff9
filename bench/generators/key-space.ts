import { keyHash, partitionOfHash } from '@memdb/protocol';
import type { Placement } from './jobs.js';

/** Sizes of all rows (docs/reference/benchmarks.md). */
export const KEY_BYTES = 16;
export const VALUE_BYTES = 100;

const KEY_PREFIX = 'key:';
/** Five bits each. */
const LETTERS: Uint8Array = Buffer.from('0123456789abcdefghijklmnopqrstuv');
/** Divides the bytes of a value behind its key. */
const LETTERS_PER_RANDOM = 6;
const VALUE: Buffer = Buffer.alloc(VALUE_BYTES);

/** Key number `index`: 16 ASCII bytes. */
export function keyText(index: number): string {
  return `${KEY_PREFIX}${index.toString().padStart(12, '0')}`;
}

/** The bytes of `keyText`, without a string: fifty million are written in seconds. */
export function writeKey(bytes: Uint8Array, offset: number, index: number): void {
  for (let at = 0; at < KEY_PREFIX.length; at++) bytes[offset + at] = KEY_PREFIX.charCodeAt(at);
  let rest = index;
  for (let at = KEY_BYTES - 1; at >= KEY_PREFIX.length; at--) {
    const tens = Math.floor(rest / 10);
    bytes[offset + at] = LETTERS[rest - tens * 10];
    rest = tens;
  }
}

/**
 * The value of key number `index`: the key itself, then text that depends on it, 100 ASCII bytes. Because a value
 * begins with its key, a reply can be checked against the request without a table.
 */
export function writeValue(bytes: Uint8Array, offset: number, index: number): void {
  writeKey(bytes, offset, index);
  let state = index ^ 0x9e3779b9;
  for (let at = KEY_BYTES; at < VALUE_BYTES; at += LETTERS_PER_RANDOM) {
    state = nextRandom(state);
    for (let letter = 0; letter < LETTERS_PER_RANDOM; letter++) {
      bytes[offset + at + letter] = LETTERS[(state >>> (5 * letter)) & 31];
    }
  }
}

/** The same as text. */
export function valueText(index: number): string {
  writeValue(VALUE, 0, index);
  return VALUE.toString('latin1');
}

/** `count` key numbers below `keyCount`, uniform, the same for the same seed. */
export function randomOrder(count: number, keyCount: number, seed: number): Uint32Array {
  const order = new Uint32Array(count);
  let state = seed | 1;
  for (let at = 0; at < count; at++) {
    state = nextRandom(state);
    order[at] = Math.floor(((state >>> 0) / 4294967296) * keyCount);
  }
  return order;
}

/** Of the key numbers in `order`, those that a client asks of the node with this port. */
export function keysOfPort(order: Uint32Array, { hashSeed, ports }: Placement, port: number): Uint32Array {
  return order.filter((index) => {
    const key = Buffer.from(keyText(index), 'latin1');
    const view = new DataView(key.buffer, key.byteOffset, key.length);
    return ports[partitionOfHash(keyHash(key, view, 0, key.length, hashSeed), ports.length)] === port;
  });
}

/** Key numbers from `first` on, once each. */
export function sequentialOrder(first: number, count: number): Uint32Array {
  return Uint32Array.from({ length: count }, (_, at) => first + at);
}

/** xorshift32 (Marsaglia, "Xorshift RNGs", 2003). The state is never 0. */
export function nextRandom(state: number): number {
  let next = state === 0 ? 1 : state;
  next ^= next << 13;
  next ^= next >>> 17;
  next ^= next << 5;
  return next;
}

/** The number of hash slots in Valkey Cluster. */
export const SLOTS = 16_384;
