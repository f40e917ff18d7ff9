import test from 'ava';
import { simulateSlowHolders } from '../harness/simulator/scenarios/slow-holders.js';

for (const [seed, title] of [
  'a proposer that is far from the majority loses its keys',
  'a proposer that loses packets loses its keys',
  'a proposer that is short of CPU keeps its keys',
].entries())
  test(title, async (t) => {
    t.deepEqual((await simulateSlowHolders({ seed })).broken, []);
  });
