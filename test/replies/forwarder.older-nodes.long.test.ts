import test from 'ava';
import { simulate } from '../harness/simulator/run/simulate.js';

// These seeds run nodes of several releases in one cluster.

for (const [seed, what] of [
  [8, 'anti-entropy sends an older replica only record kinds that it knows'],
  [9, 'a read whose replica is lost fails over to one that understands it'],
  [18, 'an older replica that was down is streamed only records that it can read'],
] as const) {
  test(what, async (t) => {
    const { broken, faults } = await simulate({ seed, workload: 'upgrades' });
    t.deepEqual(broken, [], `npm run sim -- --workload upgrades --seed ${seed}`);
    t.true((faults['older-member'] ?? 0) > 0);
  });
}
