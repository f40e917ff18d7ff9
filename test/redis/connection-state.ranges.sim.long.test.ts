import test from 'ava';
import { simulateRanges } from '../harness/simulator/scenarios/ranges.js';

test('applications with their own databases stay apart, while nodes fail and partitions move', async (t) => {
  t.deepEqual((await simulateRanges({ seed: 1 })).broken, []);
});
