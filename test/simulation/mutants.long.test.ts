import test from 'ava';
import { huntMutant, SoundSeeds } from '../mutants/hunt-mutant.js';
import { mutantOf } from '../mutants/mutants.js';
import { ROTATION } from '../mutants/rotation.js';
import { dayNumber } from '../simulator/run/day-number.js';

/** Planted bugs hunted each day; `npm run mutants` hunts them all. */
const PART = 2;
const SEEDS_MAX = 500;
const first = (dayNumber() * PART) % ROTATION.length;
const part = [...ROTATION, ...ROTATION].slice(first, first + PART).map(mutantOf);

const sound = new SoundSeeds();
test.after.always(() => sound.close());

for (const { name, why } of part) {
  test.serial(`the simulator catches the mutant ${name}: ${why}`, async (t) => {
    t.timeout(240_000);
    const { caught, unsound } = await huntMutant(name, SEEDS_MAX, 2, sound);
    t.truthy(caught, `npm run mutants -- ${name}`);
    t.deepEqual(unsound, []);
    if (caught !== undefined) t.log(`seed ${caught.seed}: ${caught.broken.split('\n')[0]}`);
  });
}
