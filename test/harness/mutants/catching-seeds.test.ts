import { existsSync } from 'node:fs';
import test from 'ava';
import { readCatchingSeeds } from './catching-seeds.js';
import { MUTANTS } from './mutants.js';

test('each mutant has either a test that exists or a recorded seed, and each seed has its mutant', (t) => {
  const bySeed = MUTANTS.filter((mutant) => mutant.test === undefined).map(({ name }) => name);
  t.deepEqual(Object.keys(readCatchingSeeds()), bySeed.sort(), 'run `npm run mutants -- --record NAME`');
  t.deepEqual(
    MUTANTS.flatMap((mutant) => mutant.test ?? []).filter((file) => !existsSync(file)),
    [],
  );
});
