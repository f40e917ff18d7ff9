import test from 'ava';
import { simulateAtomicClocks } from '../harness/simulator/run/simulate-atomic-clocks.js';

test('wrong clocks neither bring back an expired key of an atomic database, nor expire one early', async (t) => {
  t.deepEqual((await simulateAtomicClocks({ seed: 1 })).broken, []);
});
