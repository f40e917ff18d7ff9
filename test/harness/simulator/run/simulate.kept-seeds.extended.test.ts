import test from 'ava';
import { testKeptSeeds } from './kept-seeds.js';
import { simulate } from './simulate.js';

testKeptSeeds('extended');

test.serial('an encrypting node that has flipped bits when an outage ends it is started once', async (t) => {
  const { broken } = await simulate({ seed: 761782427, workload: 'counters-fixed-format9-inside', encryption: true });
  t.deepEqual(broken, []);
});
