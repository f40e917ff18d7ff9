import test from 'ava';
import { simulateCounterexamples } from '../harness/simulator/run/simulate-counterexamples.js';

test('openings and purges give no wrong answer in the orders of messages that their rules exist for', (t) => {
  for (const seed of [1, 2]) t.deepEqual(simulateCounterexamples({ seed }).broken, [], `seed ${seed}`);
});
