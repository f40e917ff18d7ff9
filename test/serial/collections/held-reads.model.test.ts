import test from 'ava';
import { explore } from '../../harness/models/explore.js';
import { HELD_READ_RULES, HeldReadModel, type HeldReadRules } from '../../harness/models/held-read-model.js';

test('a read on arrival returns a decided state, and none older than what was acknowledged before it', (t) => {
  const model = new HeldReadModel(HELD_READ_RULES);
  const { states, broken, trace } = explore(model);
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
  t.deepEqual([...model.results].sort(), ['1', '12', '2', 'O', 'O1', 'O12', 'O2', 'W1', 'W12', 'W2']);
});

const BREAKS: readonly (readonly [string, Partial<HeldReadRules>, RegExp])[] = [
  ['no confirmation', { isConfirmed: false }, /^(stale|dirty)/],
  ['a confirmation from before the read', { isAskedAfterArrival: false }, /^stale/],
  ['the confirmation of a later record', { isReadRecordCompared: false }, /^(stale|dirty)/],
  ['an acceptor that confirms earlier ballots', { isLastBallotCompared: false }, /^(stale|dirty)/],
  ['an opening that only a majority is known to hold', { isOpeningKnownDecided: false }, /^dirty: O was read/],
];
for (const [what, rules, expected] of BREAKS) {
  test(`the model checker finds a wrong read with ${what}`, (t) => {
    const { broken, trace } = explore(new HeldReadModel({ ...HELD_READ_RULES, ...rules }));
    t.regex(broken ?? '', expected, trace.join('; '));
  });
}
