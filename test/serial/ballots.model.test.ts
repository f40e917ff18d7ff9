import test from 'ava';
import { closingModel } from '../harness/models/closing-model.js';
import { explore } from '../harness/models/explore.js';

test('a deleted key that keeps its ballot through a purge never outranks an acknowledged write', (t) => {
  const { broken, trace, states } = explore(closingModel());
  t.is(broken, undefined, trace.join(', '));
  t.true(states > 500, `${states}`);
});

for (const flaw of ['closes-no-ballot', 'forgets-more-than-named'] as const)
  test(`the search finds the flaw ${flaw}`, (t) => {
    t.truthy(explore(closingModel(flaw)).broken);
  });
