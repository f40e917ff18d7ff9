import { randomOrder } from './key-space.js';

const DRAWN_MAX = 2 ** 32;

/**
 * `count` key numbers below `keyCount`, the same for the same seed. Key number n is drawn about as often as 1 / (n + 1) says
 * (Zipf's law): of 100,000 keys the first 316 get half of all requests.
 */
export function skewedOrder(count: number, keyCount: number, seed: number): Uint32Array {
  return randomOrder(count, DRAWN_MAX, seed).map((drawn) => Math.floor((keyCount + 1) ** (drawn / DRAWN_MAX)) - 1);
}
