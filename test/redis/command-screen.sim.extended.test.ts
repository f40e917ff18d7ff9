import test from 'ava';
import { simulateRights } from '../harness/simulator/scenarios/rights.js';

test('the rights of a script hold at every proposer, while nodes crash, links break and partitions move', async (t) => {
  t.deepEqual((await simulateRights({ seed: 1 })).broken, []);
});
