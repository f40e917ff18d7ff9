import test from 'ava';
import { BALLOT_RULES, type BallotRules, ballotsModel } from '../harness/models/ballots-model.js';
import { explore, stuckStates } from '../harness/models/explore.js';
import { PLAIN_RULES, type PlainRules, plainModel } from '../harness/models/plain-model.js';
import { ROUNDS_RULES, type RoundsRules, roundsModel } from '../harness/models/rounds-model.js';
import { votersModel } from '../harness/models/voters-model.js';

test('no read misses an acknowledged write while a key changes replicas', (t) => {
  const { states, broken, trace } = explore(plainModel(PLAIN_RULES));
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
});

const BREAKS: readonly (readonly [string, Partial<PlainRules>])[] = [
  ['reads from only the old replicas', { pendingRead: 'old' }],
  ['reads from only the new replicas', { pendingRead: 'new' }],
  ['writes to only the old replicas', { pendingWrite: 'old' }],
  ['writes to only the new replicas', { pendingWrite: 'new' }],
  ['no fencing by epoch', { isFenced: false }],
  ['a transfer from only one old replica', { sources: 1 }],
  ['a source that still accepts in the old epoch when its stream begins', { isSourceLogged: false }],
];
for (const [what, rules] of BREAKS) {
  test(`model checking finds a lost write if reconfiguration is deliberately broken by ${what}`, (t) => {
    const { states, broken, trace } = explore(plainModel({ ...PLAIN_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '));
    t.truthy(broken);
  });
}

test('Paxos rounds lose no chosen value and keep their order while a key changes acceptors', (t) => {
  const { states, broken, trace } = explore(roundsModel(ROUNDS_RULES));
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
});

const ROUND_BREAKS: readonly (readonly [string, Partial<RoundsRules>])[] = [
  ['transferred state that is rejected because of a promise', { isStreamedKept: false }],
  ['transferred state that counts as a vote', { isStreamedVote: true }],
  ['fast reads from the old acceptors alone', { isFastReadJoint: false }],
];
for (const [what, rules] of ROUND_BREAKS) {
  test(`model checking finds a lost Paxos value if a change of acceptors is deliberately broken by ${what}`, (t) => {
    const { states, broken, trace } = explore(roundsModel({ ...ROUNDS_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '));
    t.truthy(broken);
  });
}

test('one value is decided per epoch, under competing proposers, crashes and lost messages', (t) => {
  const { states, broken, trace } = explore(ballotsModel(BALLOT_RULES));
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
});

const BALLOT_BREAKS: readonly (readonly [string, Partial<BallotRules>])[] = [
  ['a voter that answers before it has synced', { isDurable: false, areAnswersLost: false }],
  ['a ballot that is used again after a restart', { isRestartCounted: false }],
  ['a proposer that ignores what was accepted', { isHighestTaken: false }],
];
for (const [what, rules] of BALLOT_BREAKS) {
  test(`model checking finds two values for one epoch if Paxos is deliberately broken by ${what}`, (t) => {
    const { states, broken, trace } = explore(ballotsModel({ ...BALLOT_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '));
    t.truthy(broken);
  });
}

test('a reconfiguration whose joining nodes all die can always be aborted, even with a dead member', (t) => {
  const model = votersModel({ voters: 'committed' });
  t.log(`${explore(model).states} states`);
  t.deepEqual(stuckStates(model, model.isSettled), []);
});

test('if joining nodes could vote, their death would leave a reconfiguration pending for ever', (t) => {
  const model = votersModel({ voters: 'all' });
  t.not(stuckStates(model, model.isSettled).length, 0);
});
