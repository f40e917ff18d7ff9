import { FRESH_SERIAL_STATE, SerialContent, type SerialState } from '@memdb/protocol';
import test from 'ava';
import { QuorumRequest } from '../../src/replicas/quorum-requests.js';
import { lastExpiryMsOf, provenStateOf, type ReplicaStates } from '../../src/serial/full-disk-read.js';

const three = new QuorumRequest();
three.set = { ...three.set, members: [1, 2, 3], currentMask: 0b111, majority: 2 };
three.quorum = { current: 2, next: 0 };

const ballot = (counter: number): SerialState['accepted'] => ({ counter, node: 1, generation: 1 });

/** The version with this stamp, accepted in a ballot, or plain. By default its proposer's next ballot is promised. */
function held(stamp: number, accepted = 0, promised = accepted && Math.max(stamp, accepted) + 1): SerialState {
  const ballots = accepted === 0 ? {} : { accepted: ballot(accepted), promised: ballot(promised), isVote: true };
  return { ...FRESH_SERIAL_STATE, content: SerialContent.value, stamp: { counter: stamp, node: 1 }, ...ballots };
}

const opening: SerialState = { ...held(9, 9), base: FRESH_SERIAL_STATE };
const provenStamp = (states: ReplicaStates, earlier: ReplicaStates = []): number | undefined =>
  provenStateOf(states, earlier, three)?.stamp.counter;

test('a poll proves an opening only if every replica holds its version', (t) => {
  t.is(provenStamp([opening, opening, opening]), 9);
  t.is(provenStamp([opening, held(9, 10), opening]), 9);
  t.is(provenStamp([opening, opening, undefined]), undefined);
  t.is(provenStamp([opening, opening, held(5)]), undefined);
});

test('a poll proves the middle one of three plain versions, unless a replica has promised', (t) => {
  t.is(provenStamp([held(7), held(3), held(5)]), 5);
  t.is(provenStamp([held(7), undefined, held(5)]), undefined);
  t.is(provenStamp([{ ...held(7), promised: ballot(8) }, held(3), held(5)]), undefined);
});

test('a poll proves a firm state by its next ballot, or by steady answers, but not against a rival that missed it', (t) => {
  t.is(provenStamp([held(5, 4), held(20, 6), held(30, 21)]), 20);
  t.is(provenStamp([held(5, 4), held(20, 6), undefined]), undefined);
  const afterPrepare = [held(5, 4), held(20, 10, 40), held(20, 40)];
  t.deepEqual([provenStamp(afterPrepare), provenStamp(afterPrepare, afterPrepare)], [undefined, 20]);
  // The first and the third may have promised ballot 30 to a proposer that never saw ballot 10.
  const withRival = [held(5, 4, 30), held(20, 10, 40), held(20, 40)];
  t.is(provenStamp(withRival, withRival), undefined);
});

test('a value counts as expired in a poll only when every later proposal has expired too', (t) => {
  const [older, proven, later] = [held(5, 4), { ...held(20, 6), expiresAtMs: 100 }, held(30, 21)];
  t.is(lastExpiryMsOf(proven, [older, proven, proven], three), 100);
  t.is(lastExpiryMsOf(proven, [proven, proven, { ...later, expiresAtMs: 300 }], three), 300);
  t.is(lastExpiryMsOf(proven, [proven, proven, later], three), Number.POSITIVE_INFINITY);
  t.is(lastExpiryMsOf(proven, [proven, proven, undefined], three), Number.POSITIVE_INFINITY);
});
