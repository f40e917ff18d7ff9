import { randomOrder, valueText } from './key-space.js';

const DRAWN_MAX = 2 ** 32;

/**
 * `count` key numbers below `keyCount`, the same for the same seed. Key number n is drawn about as often as 1 / (n + 1) says
 * (Zipf's law): of 100,000 keys the first 316 get half of all requests.
 */
export function skewedOrder(count: number, keyCount: number, seed: number): Uint32Array {
  return randomOrder(count, DRAWN_MAX, seed).map((drawn) => Math.floor((keyCount + 1) ** (drawn / DRAWN_MAX)) - 1);
}

/** The value of key number `index` in so many ASCII bytes, in one piece of memory as a text that was read from somewhere is. */
export function sizedValue(index: number, bytes: number): string {
  return Buffer.alloc(bytes, valueText(index), 'latin1').toString('latin1');
}

/** YCSB's Zipfian constant. */
const YCSB_SKEW = 0.99;

/** Returns a function that maps a uniform fraction below 1 to a key number below `keyCount`, with the skew of YCSB. */
export function zipfianKeys(keyCount: number): (fraction: number) => number {
  let sum = 0;
  const upTo = Float64Array.from({ length: keyCount }, (_, key) => {
    sum += (key + 1) ** -YCSB_SKEW;
    return sum;
  });
  return (fraction) => {
    let low = 0;
    for (let high = keyCount - 1; low < high; ) {
      const middle = (low + high) >>> 1;
      if (upTo[middle] <= fraction * sum) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}
