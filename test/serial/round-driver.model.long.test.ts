import test from 'ava';
import { explore } from '../harness/models/explore.js';
import { MIXED_RULES, type MixedRules, mixedModel } from '../harness/models/mixed-model.js';
import { OPERATIONS_RULES, type OperationsRules, operationsModel } from '../harness/models/operations-model.js';

test('plain and serial writes of one key take effect once, in one order, with any proposer', (t) => {
  const { states, broken, trace } = explore(mixedModel(MIXED_RULES));
  t.log(`${states} states`);
  t.is(broken, undefined, trace.join('\n'));
});

const BREAKS: readonly (readonly [string, Partial<MixedRules>])[] = [
  ['a bare promise that lets plain writes in', { isPromiseFence: false }],
  ['a replica that refuses a plain write and is counted', { isRefusalHeeded: false }],
  ['a first round that ignores the plain version', { isPlainAdopted: false }],
  ['a plain version that is adopted without its id', { isAdoptedNamed: false }],
  ['operations that are applied again with each retry', { isAppliedKnown: false }],
  ['a proposer that ignores what was accepted', { isAcceptedTaken: false }],
  ['repair that ignores the promise', { isRelayFenced: false }],
  ['a fast read of one acceptor', { fastReadVotes: 1 }],
];
for (const [what, rules] of BREAKS) {
  test(`the model checker finds a lost or duplicated write with ${what}`, (t) => {
    const { states, broken, trace } = explore(mixedModel({ ...MIXED_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '), '→', broken);
    t.truthy(broken);
  });
}

const OPERATION_BREAKS: readonly (readonly [string, Partial<OperationsRules>])[] = [
  ['a plain version that is adopted without its id', { isAdoptedNamed: false }],
  ['a state without the ids of what it has applied', { areIdsKept: false }],
  ['a state that does not record which ids it has forgotten', { isForgettingKept: false }],
  ['retries that are not marked as retries', { areRetriesMarked: false }],
  ['an operation that is resolved and not cancelled', { isResolvedKept: false }],
  ['an answer to the first attempt after a retry was sent', { isFirstAnswerDropped: false }],
  ['a purge that leaves no trace of the operations', { isPurgedKept: false }],
];
for (const [what, rules] of OPERATION_BREAKS) {
  test(`the model checker finds a duplicated operation or a false outcome with ${what}`, (t) => {
    const { states, broken, trace } = explore(operationsModel({ ...OPERATIONS_RULES, ...rules }));
    t.log(`${states} states, then:`, trace.join('; '), '→', broken);
    t.truthy(broken);
  });
}
