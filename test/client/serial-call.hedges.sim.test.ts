import test from 'ava';
import { simulateHedges } from '../harness/simulator/run/simulate-hedges.js';

test('over slow lines a serial call succeeds if any attempt is answered in time, and tells the truth about its effect', async (t) => {
  for (const seed of [1, 2, 3]) t.deepEqual((await simulateHedges({ seed })).broken, [], `seed ${seed}`);
});
