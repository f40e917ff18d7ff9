import test from 'ava';
import { simulateHedges } from '../harness/simulator/scenarios/hedges.js';

test('a Paxos write over slow links succeeds if any attempt is answered in time, and reports its true outcome', async (t) => {
  for (const seed of [1, 2, 3]) t.deepEqual((await simulateHedges({ seed })).broken, [], `seed ${seed}`);
});
