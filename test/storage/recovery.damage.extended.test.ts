import test from 'ava';
import { damageSample } from '../harness/damage/damage-sample.js';
import { SAMPLE_NAMES } from '../harness/damage/log-sample.js';
import { SEED } from '../harness/support/seed.js';

/** This tries every 2,999th kind of damage; `npm run recovery-exhaustive` tries all. */
const PARTS = 2999;
const part = SEED % PARTS || PARTS;

for (const name of SAMPLE_NAMES) {
  const command = `npm run recovery-exhaustive -- --sample ${name} --part ${part} --parts ${PARTS}`;
  test(`a damaged log either recovers without loss or fails with an error naming file and offset: ${name}`, (t) => {
    const { tried, refused, recovered, wrong } = damageSample(name, { part, parts: PARTS });
    t.deepEqual(wrong, [], command);
    t.true(refused > 0 && recovered > 0);
    t.log(`${tried} damages, ${refused} refused, ${recovered} recovered (${command})`);
  });
}
