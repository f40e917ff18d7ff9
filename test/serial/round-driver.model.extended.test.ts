import test from 'ava';
import { explore } from '../harness/models/explore.js';
import { OPERATIONS_RULES, operationsModel } from '../harness/models/operations-model.js';

test('an operation takes effect at most once, and its reported outcome stays true despite late retries', (t) => {
  for (const format of [1, 2]) {
    const { states, broken, trace } = explore(operationsModel({ ...OPERATIONS_RULES, format }));
    t.log(`format ${format}: ${states} states`);
    t.is(broken, undefined, trace.join('\n'));
  }
});
