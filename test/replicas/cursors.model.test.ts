import test from 'ava';
import { CURSOR_RULES, type CursorRules, cursorModel } from '../harness/models/cursor-model.js';
import { explore, stuckStates } from '../harness/models/explore.js';

test('a replication cursor never passes a record that the peer may lack, and the peer can always catch up', (t) => {
  const model = cursorModel(CURSOR_RULES);
  const { states, broken, trace } = explore(model);
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
  t.deepEqual(stuckStates(model, model.isSettled), []);
});

const BREAKS: readonly (readonly [string, Partial<CursorRules>])[] = [
  ['a cursor that takes the maximum', { cursor: 'maximum' }],
  ['a peer that acknowledges before it has synced', { isAckDurable: false }],
  ['a saved cursor beyond the end of the recovered log', { kept: 'aside' }],
];
for (const [what, rules] of BREAKS) {
  test(`the model checker finds a record that is never replicated, given ${what}`, (t) => {
    const { states, broken, trace } = explore(cursorModel({ ...CURSOR_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '));
    t.truthy(broken);
  });
}

test('a stream that resumed from the last sent record would lose those in flight when the link was cut', (t) => {
  const model = cursorModel({ ...CURSOR_RULES, resumed: 'from-sent' });
  t.is(explore(model).broken, undefined);
  t.not(stuckStates(model, model.isSettled).length, 0);
});
