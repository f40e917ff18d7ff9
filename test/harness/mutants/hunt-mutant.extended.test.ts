import test from 'ava';
import { BaselineRuns, huntMutant } from './hunt-mutant.js';
import { mutantOf } from './mutants.js';

/** `npm run mutants` runs all mutants. These few show that the mechanism works, and must fit into the code that `.ci/release` has marked. */
const part = ['quorum-one-too-small', 'pairing-leaves-processes-uneven'].map(mutantOf);
const SEEDS_MAX = 500;

const sound = new BaselineRuns();
test.after.always(() => sound.close());

for (const { name, why } of part) {
  test.serial(`a hunt catches the mutant ${name}: ${why}`, async (t) => {
    t.timeout(240_000);
    const { caught, unsound } = await huntMutant(name, SEEDS_MAX, 2, sound);
    t.truthy(caught, `npm run mutants -- ${name}`);
    t.deepEqual(unsound, []);
    if (caught !== undefined) t.log(caught.broken.split('\n')[0]);
  });
}
