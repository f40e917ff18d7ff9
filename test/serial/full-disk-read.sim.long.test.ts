import test from 'ava';
import { simulateFullDisks } from '../harness/simulator/scenarios/full-disks.js';

test('reads go on while all disks are full, also after expiry and restarts, and never go back', async (t) => {
  // One node; three; and four, of which a busy key's three replicas end in three ballots.
  // In the last, a write waited for replicas that refused it again and again.
  for (const seed of [6, 23, 14, 1321818498]) t.deepEqual((await simulateFullDisks({ seed })).broken, []);
});
