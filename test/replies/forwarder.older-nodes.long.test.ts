import test from 'ava';
import { simulate } from '../harness/simulator/run/simulate.js';

// Found by nodes of several releases in one cluster.

for (const [seed, what] of [
  [8, 'what comparison brings to an owner is of kinds that it knows'],
  [9, 'a read whose owner is lost goes on at one that understands it'],
  [18, 'an owner that was away is streamed nothing that it cannot read'],
] as const) {
  test(what, async (t) => {
    const { broken, faults } = await simulate({ seed, workload: 'upgrades' });
    t.deepEqual(broken, [], `npm run sim -- --workload upgrades --seed ${seed}`);
    t.true((faults['older-member'] ?? 0) > 0);
  });
}
