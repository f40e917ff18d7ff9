import test from 'ava';
import { counterPurgeModel } from '../harness/models/counter-purge-model.js';
import { explore } from '../harness/models/explore.js';

test('no order of adds, deletions and purges revives a removed add, or drops one that counts', (t) => {
  const { broken, trace, states } = explore(counterPurgeModel(2, 3));
  t.is(broken, undefined, trace.join(', '));
  t.true(states > 10_000, `${states}`);
});

for (const flaw of [
  'goes-on-after-survey',
  'digests-no-ids',
  'takes-covered-entries',
  'erases-needed-removals',
  'erases-late-removals',
] as const)
  test(`the search finds the flaw ${flaw}`, (t) => {
    t.truthy(explore(counterPurgeModel(2, 2, flaw)).broken);
  });
