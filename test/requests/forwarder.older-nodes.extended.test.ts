import test from 'ava';
import { simulate } from '../harness/simulator/run/simulate.js';

// These seeds run nodes of several releases in one cluster.

for (const [seed, what] of [
  [8, 'anti-entropy sends a replica of an older release only record kinds that it knows'],
  [9, 'in a mixed-release cluster, a forwarded read fails over to a replica that supports the request'],
  [18, 'a replica of an older release that was down is streamed only records that it can read'],
] as const) {
  test(what, async (t) => {
    const { broken, faults } = await simulate({ seed, workload: 'upgrades-fixed-upgrade1' });
    t.deepEqual(broken, [], `npm run sim -- --workload upgrades-fixed-upgrade1 --seed ${seed}`);
    t.true((faults['older-member'] ?? 0) > 0);
  });
}
