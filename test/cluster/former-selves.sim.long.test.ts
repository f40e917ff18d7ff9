import test from 'ava';
import { simulateFormerSelves } from '../harness/simulator/scenarios/former-selves.js';

test('a diskless node replaces its former self, also when that is asked to leave while a link is cut', (t) => {
  for (const seed of [1, 2])
    t.deepEqual(simulateFormerSelves({ seed }).broken, [], `npm run sim -- --workload former-selves --seed ${seed}`);
});
