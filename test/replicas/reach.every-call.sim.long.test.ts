import test from 'ava';
import { simulateEveryCall } from '../harness/simulator/scenarios/every-call.js';

for (const kind of ['hung-disk', 'cannot-dial'] as const)
  test.serial(`no call of the client below all waits for a node that half fails: ${kind}`, async (t) => {
    t.deepEqual((await simulateEveryCall({ seed: 1 }, [kind])).broken, []);
  });
