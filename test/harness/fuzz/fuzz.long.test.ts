import test from 'ava';
import { SEED } from '../support/seed.js';
import { fuzz } from './fuzz.js';
import { targets } from './targets.js';

const RUNS = 150;

for (const target of targets) {
  test.serial(`fuzzing finds no failure in the target: ${target.name}`, async (t) => {
    const { runs, blocks, corpus, failure } = await fuzz(target, { seed: SEED, runs: RUNS });
    const command = `npm run fuzz -- --target ${target.name} --seed ${SEED} --runs ${RUNS}`;
    t.is(failure, undefined, `${command}: ${failure && Buffer.from(failure.input).toString('hex')}`);
    t.is(runs, RUNS);
    t.true(blocks > 0, 'it was looked at what ran');
    t.log(`${blocks} blocks of code reached, ${corpus} inputs kept`);
  });
}
