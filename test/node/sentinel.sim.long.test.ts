import test from 'ava';
import { simulate } from '../harness/simulator/run/simulate.js';

test.serial('sentinels move the clients of a node that dies, freezes, is cut off, stops or leaves', async (t) => {
  t.deepEqual((await simulate({ seed: 1, workload: 'sentinel-incidents' })).broken, []);
});
