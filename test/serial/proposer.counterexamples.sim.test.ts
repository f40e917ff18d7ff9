import test from 'ava';
import { simulateCounterexamples } from '../harness/simulator/run/simulate-counterexamples.js';

test('openings and purges stay correct in the message orders that their rules guard against', (t) => {
  for (const seed of [1, 2]) t.deepEqual(simulateCounterexamples({ seed }).broken, [], `seed ${seed}`);
});
