import { INTEGER_MAX } from '../core/arguments.js';
import { murmurHash } from './murmur.js';

/** The arithmetic of a HyperLogLog: which register an element raises, and what all registers say. */

const INDEX_BITS = 14;
export const REGISTERS: number = 2 ** INDEX_BITS;
const RANK_MAX: number = 64 - INDEX_BITS + 1;
const ALPHA: number = 0.5 / Math.LN2;

/** An element's register, and its rank: the place of the lowest 1 among the other bits of its hash. Hot path. */
export function placeOf(element: string): readonly [index: number, rank: number] {
  const hash = murmurHash(element);
  const [low, high] = [hash[0] >>> INDEX_BITS, hash[1]];
  const rank = low !== 0 ? lowestOne(low) : high !== 0 ? 32 - INDEX_BITS + lowestOne(high) : RANK_MAX;
  return [hash[0] % REGISTERS, rank];
}

function lowestOne(word: number): number {
  return 32 - Math.clz32(word & -word);
}

/**
 * The number of distinct elements, by the improved raw estimator in Otmar Ertl, "New cardinality estimation algorithms
 * for HyperLogLog sketches" (arXiv:1702.01284).
 */
export function estimate(registers: Uint8Array): bigint {
  const counts = new Uint16Array(64);
  for (let at = 0; at < REGISTERS; at++) counts[registers[at]]++;
  let sum = REGISTERS * tau(1 - counts[RANK_MAX] / REGISTERS);
  for (let rank = RANK_MAX - 1; rank >= 1; rank--) sum = (sum + counts[rank]) / 2;
  sum += REGISTERS * sigma(counts[0] / REGISTERS);
  const count = Math.round((ALPHA * REGISTERS * REGISTERS) / sum);
  return count < INTEGER_MAX ? BigInt(count) : INTEGER_MAX;
}

/** The correction for the share of registers that are still 0. */
function sigma(share: number): number {
  if (share === 1) return Number.POSITIVE_INFINITY;
  for (let [sum, power, weight] = [share, share * share, 1]; ; power *= power, weight *= 2) {
    if (sum + power * weight === sum) return sum;
    sum += power * weight;
  }
}

/** The correction for the share of registers that are below the highest rank. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0;
  for (let [sum, root, weight] = [1 - share, Math.sqrt(share), 0.5]; ; root = Math.sqrt(root), weight /= 2) {
    const next = sum - (1 - root) ** 2 * weight;
    if (next === sum) return sum / 3;
    sum = next;
  }
}
