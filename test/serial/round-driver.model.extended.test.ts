import test from 'ava';
import { explore } from '../harness/models/explore.js';
import { OPERATIONS_RULES, operationsModel } from '../harness/models/operations-model.js';

test('an operation takes effect at most once, and its reported outcome stays true despite late retries', (t) => {
  const { states, broken, trace } = explore(operationsModel(OPERATIONS_RULES));
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
});
