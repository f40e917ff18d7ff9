import { SimRandom } from '../simulator/world/sim-random.js';

/** The seed of all random tests. It is fixed, so that a commit always gets the same inputs; `npm run explore` varies it. */
export const SEED: number = Number(process.env.TEST_SEED ?? 1);
if (!Number.isInteger(SEED) || SEED < 1 || SEED >= 2 ** 31) {
  throw new Error(`TEST_SEED must be a whole number from 1 to 2^31 - 1, not ${process.env.TEST_SEED}`);
}

export function seededRandom(label: string): SimRandom {
  return new SimRandom(SEED).fork(label);
}
