import test from 'ava';
import { simulateCounterexamples } from '../harness/simulator/scenarios/counterexamples.js';

test('first proposals without Prepare and tombstone purges stay safe under known adversarial schedules', (t) => {
  for (const seed of [1, 2]) t.deepEqual(simulateCounterexamples({ seed }).broken, [], `seed ${seed}`);
});
