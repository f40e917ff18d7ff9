import test from 'ava';
import { explore } from '../harness/models/explore.js';
import { ONCE_RULES, OnceModel } from '../harness/models/once-model.js';

test('a plain key is linearizable in every schedule in which it may become serial', (t) => {
  t.timeout(600_000);
  const { broken, trace } = explore(new OnceModel(ONCE_RULES, { replicas: 3, nodeOfY: 2, promises: true }));
  t.is(broken, undefined, trace.join('; '));
});
