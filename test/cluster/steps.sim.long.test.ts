import test from 'ava';
import { simulateGrowth } from '../harness/simulator/scenarios/growth.js';

test('no command fails while copysets split and merge in steps', async (t) => {
  t.deepEqual((await simulateGrowth({ seed: 24 })).broken, [], 'npm run sim -- --workload growth --seed 24');
});
