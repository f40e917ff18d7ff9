import { FRESH_SERIAL_STATE, SerialContent, type SerialState } from '@memdb/protocol';
import { fillSerialHead, SerialHead } from '@memdb/protocol/internal';
import test from 'ava';
import {
  acceptProposal,
  acceptStateFromRepair,
  canAcceptOpening,
  mergeTransferredPaxosState,
  outranks,
  promiseBallot,
} from '../../src/model/acceptor-rules.js';
import type { PurgeSurveyReply } from '../../src/replicas/purge/messages.js';
import { PurgeRound } from '../../src/replicas/purge/purge-round.js';
import { Ballots } from '../../src/serial/ballots.js';
import { chooseProposalBase, decidedStateOfQuorum } from '../../src/serial/quorum-states.js';
import { ANTI_ENTROPY_TABLE_WORDS } from '../../src/storage/index/partition-digests.js';
import { NO_WATERMARK } from '../../src/storage/index/watermarks.js';

const { value: VALUE, tombstone: TOMBSTONE } = SerialContent;
const ballot = (counter: number) => ({ counter, node: 1, generation: 1 });
const plain = (counter: number): SerialState => ({
  ...FRESH_SERIAL_STATE,
  content: VALUE,
  stamp: { counter, node: 1 },
});
const firm = (counter: number, content: number = VALUE): SerialState => {
  return { ...plain(counter), content, accepted: ballot(counter), promised: ballot(counter + 1), isVote: true };
};
const OPENING: SerialState = { ...firm(90), base: { stamp: plain(20).stamp, content: VALUE } };
const WATERMARK = { counter: 50, node: 0, cutoffMs: 1000, serial: { counter: 50, forgotten: 7 } };
const answers = (...states: SerialState[]) => states.map((state) => ({ kind: 'state', state }) as const);

const NO_IDS = new DataView(new ArrayBuffer(0));

test("a key's first proposal outranks the version it replaces, but not newer writes or later Paxos states", (t) => {
  t.deepEqual(
    [plain(20), plain(21), firm(5)].map((other) => outranks(OPENING, other)),
    [true, false, false],
  );
  t.deepEqual(
    [plain(20), plain(21), firm(5)].map((other) => outranks(other, OPENING)),
    [false, true, true],
  );
});

test('a replica accepts a first proposal without Prepare unless it has a newer version or a promise', (t) => {
  const held = [FRESH_SERIAL_STATE, plain(20), plain(21), { ...plain(20), promised: ballot(1) }];
  t.deepEqual(
    held.map((state) => canAcceptOpening(state, OPENING.base ?? t.fail())),
    [true, true, false, false],
  );
});

test("a key's first proposal, accepted by only a majority, is neither returned by reads nor spread by repair", (t) => {
  t.deepEqual(
    [decidedStateOfQuorum(answers(OPENING, OPENING), 1), acceptStateFromRepair(plain(20), OPENING)],
    [undefined, undefined],
  );
  t.like(
    [decidedStateOfQuorum(answers(firm(90), firm(90)), 1), acceptStateFromRepair(plain(20), firm(90))],
    Array(2).fill({ accepted: ballot(90) }),
  );
});

test('a key without a Paxos promise refuses ballots below the bound up to which keys were purged', (t) => {
  const taken = (counter: number) => [
    promiseBallot(FRESH_SERIAL_STATE, ballot(counter), 50) !== undefined,
    acceptProposal(FRESH_SERIAL_STATE, firm(counter), 50) !== undefined,
    acceptStateFromRepair(FRESH_SERIAL_STATE, firm(counter), 50) !== undefined,
  ];
  t.deepEqual([taken(49), taken(50)], [Array(3).fill(false), Array(3).fill(true)]);
});

test('a proposer ignores a state that an acceptor has purged, and no longer recognizes retries by its operation ids', (t) => {
  const base = (state: SerialState) =>
    chooseProposalBase([...answers(state), { kind: 'state', state: plain(60), floor: WATERMARK }]);
  for (const purged of [firm(30, TOMBSTONE), { ...firm(30), expiresAtMs: 1000 }]) {
    t.deepEqual(base(purged), { state: plain(60), forgotten: 7 });
  }
  for (const kept of [firm(30), { ...firm(30), expiresAtMs: 1001 }, firm(50, TOMBSTONE)]) t.is(base(kept).state, kept);
});

test('once a tombstone purge is proposed, older ballots are refused, except for keys with a live value', (t) => {
  const ballots = new Ballots(1, 0);
  ballots.forbidBallotsBelow(0, 50, 1000, 0);
  const states = [firm(30, TOMBSTONE), { ...firm(30), expiresAtMs: 1000 }, firm(30), firm(49, TOMBSTONE)];
  const closed = states.map((state) =>
    ballots.isBallotForbiddenByPurge(0, state.promised.counter, fillSerialHead(new SerialHead(), state), NO_IDS, 0),
  );
  t.deepEqual(closed, [true, true, false, false]);
});

test('a deleted key keeps its ballot while no proposed purge may forget its operations', (t) => {
  const head = fillSerialHead(new SerialHead(), { ...firm(30, TOMBSTONE), forgotten: 20 });
  const isClosedAfter = (...bounds: number[]): boolean => {
    const ballots = new Ballots(1, 0);
    for (const forgettable of bounds) ballots.forbidBallotsBelow(0, 50, 1000, forgettable);
    return ballots.isBallotForbiddenByPurge(0, head.promisedCounter, head, NO_IDS, 0);
  };
  t.deepEqual(
    [isClosedAfter(19), isClosedAfter(20), isClosedAfter(20, 19), isClosedAfter(Number.POSITIVE_INFINITY, 19)],
    [false, true, true, true],
  );
});

test('tombstones are purged up to the lowest limit of any replica, once digests and restart counts match', (t) => {
  const table = new Int32Array(ANTI_ENTROPY_TABLE_WORDS);
  const reply: PurgeSurveyReply = {
    table,
    limit: 80,
    erasable: 1,
    forgotten: 3,
    watermark: NO_WATERMARK,
    restartSum: 3,
    lsn: 9,
    cutoffMs: 500,
  };
  const round = new PurgeRound(0, 80, NO_WATERMARK);
  t.is(new PurgeRound(0, 80, NO_WATERMARK).onReplies([reply, reply, { ...reply, restartSum: 4 }]), 'over');
  t.is(round.onReplies([reply, reply, { ...reply, table: table.with(0, 1), limit: 70 }]), 'again');
  t.deepEqual(round.request.buckets, { low: 1, high: 0 });
  t.is(round.onReplies([reply, { ...reply, cutoffMs: 400, forgotten: 5 }, reply]), 'agreed');
  t.deepEqual(round.agreedWatermark, {
    counter: 70,
    node: 0,
    cutoffMs: 400,
    serial: { counter: 70, forgotten: 5, coversCounters: true },
  });
  const bounded = new PurgeRound(0, 80, NO_WATERMARK, 4);
  t.is(bounded.onReplies([reply, { ...reply, forgotten: 5 }, reply]), 'agreed');
  t.deepEqual([bounded.request.forgettable, bounded.agreedWatermark.serial?.forgotten], [4, 4]);
});

test("a state that moves to a new replica is kept below that replica's promise, and is no vote there", (t) => {
  const promised = { ...FRESH_SERIAL_STATE, promised: ballot(40) };
  t.deepEqual(mergeTransferredPaxosState(promised, firm(30), true), {
    ...firm(30),
    isVote: false,
    promised: ballot(40),
  });
});
