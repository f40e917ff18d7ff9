import { readFileSync, writeFileSync } from 'node:fs';

const FILE = 'test/harness/mutants/catching-seeds.json';

/** By mutant: the seed that has last caught it. A change of the simulator or the product may outdate one. */
export function readCatchingSeeds(): Record<string, number> {
  return JSON.parse(readFileSync(FILE, 'utf8'));
}

export function recordCatchingSeed(name: string, seed: number): void {
  const seeds = { ...readCatchingSeeds(), [name]: seed };
  writeFileSync(FILE, `${JSON.stringify(seeds, Object.keys(seeds).sort(), 2)}\n`);
}

/** The seeds to try, in order: the recorded one, and then those from 1 on. */
export function seedsToTry(recorded: number | undefined, seedsMax: number): number[] {
  return [...new Set([recorded ?? 1, ...Array.from({ length: seedsMax }, (_, at) => at + 1)])];
}
