import { throws } from 'node:assert';
import {
  type AppliedOperation,
  countOperations,
  decodeCasReply,
  decodeResolveReply,
  decodeSerialAccept,
  decodeSerialAdd,
  decodeSerialAddReply,
  decodeSerialAnswer,
  decodeSerialPrepare,
  decodeSerialRead,
  decodeSerialRequest,
  decodeSerialState,
  encodeCasReply,
  encodeResolveReply,
  encodeSerialAccept,
  encodeSerialAdd,
  encodeSerialAddReply,
  encodeSerialAnswer,
  encodeSerialPrepare,
  encodeSerialRead,
  encodeSerialRequest,
  encodeSerialState,
  FRESH_SERIAL_STATE,
  findOperation,
  highestAwaited,
  isRegisterShape,
  isRegisterState,
  isSerialState,
  listOperations,
  Namespace,
  NO_BALLOT,
  oldestCounter,
  operationIdOfStamp,
  ProtocolError,
  packOperations,
  REGISTER_NUMBER_BYTES,
  SerialContent,
  type SerialState,
  SerialVerdict,
  serialContent,
  serialExpiresAtMs,
  serialIsVote,
  serialPromised,
  serialStamp,
  serialValueOffset,
} from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { viewOf } from '../harness/support/protocol-frames.js';

const counter = fc.maxSafeNat();
const u16 = fc.nat(65_535);
const u32 = fc.nat(2 ** 32 - 1);
const ballot = fc.record({ counter: counter.map((value) => value || 1), node: u16, generation: u32 });
const stamp = fc.record({ counter, node: u16 });
const operation: fc.Arbitrary<AppliedOperation> = fc.record({
  id: fc.record({ sequence: counter, sessionLow: u32, sessionHigh: u32 }),
  stamp,
  verdict: fc.constantFrom(1, 2, 3, 4),
});

const states: fc.Arbitrary<SerialState> = fc
  .record({
    promised: ballot,
    accepted: fc.option(ballot, { nil: NO_BALLOT }),
    isVote: fc.boolean(),
    content: fc.constantFrom(SerialContent.never, SerialContent.value, SerialContent.tombstone),
    stamp,
    expiresAtMs: fc.oneof(fc.constant(0), counter),
    forgotten: fc.oneof(fc.constant(0), counter),
    // Counts above 255 take two bytes.
    operations: fc
      .oneof(fc.array(operation), fc.array(operation, { minLength: 250, maxLength: 260 }))
      .map(packOperations),
    value: fc.uint8Array(),
    // Often one of these equals the ballot, and is left out.
    same: fc.nat(7),
  })
  .map(({ same, ...state }): SerialState => {
    const { accepted } = state;
    const isValue = state.content === SerialContent.value;
    return {
      ...state,
      isVote: state.isVote && accepted.counter !== 0,
      promised: (same & 1) === 0 ? state.promised : accepted,
      stamp: (same & 2) === 0 ? state.stamp : { counter: accepted.counter, node: accepted.node },
      forgotten: (same & 4) === 0 ? state.forgotten : accepted.counter,
      expiresAtMs: isValue ? state.expiresAtMs : 0,
      value: isValue ? state.value : new Uint8Array(0),
    };
  });

test('the encoded Paxos state of a key reads back the same, as a whole and through field accessors', async (t) => {
  await fc.assert(
    fc.property(states, fc.nat(7), (state, before) => {
      const body = encodeSerialState(state);
      const bytes = new Uint8Array(before + body.length);
      bytes.set(body, before);
      const view = viewOf(bytes);
      const { accepted } = state;
      t.deepEqual(decodeSerialState(bytes, view, before, bytes.length, accepted.counter, accepted.node), state);
      t.is(serialContent(view, before), state.content);
      t.is(serialExpiresAtMs(view, before), state.expiresAtMs);
      t.is(serialIsVote(view, before), state.isVote);
      t.deepEqual(serialStamp(view, before, accepted.counter, accepted.node), state.stamp);
      t.deepEqual(serialPromised(view, before, accepted.counter, accepted.node), state.promised);
      t.is(before + serialValueOffset(view, before), bytes.length - state.value.length);
    }),
  );
});

test('an encoded list of recent operations round-trips, and each can be looked up by its id', async (t) => {
  const several = fc.uniqueArray(operation, { minLength: 1, maxLength: 9, selector: ({ id }) => JSON.stringify(id) });
  const property = fc.property(several, fc.nat(9), (operations, seed) => {
    const last = operations[operations.length - 1];
    const before = operations.slice(0, -1);
    const dropped = Math.min(seed, before.length);
    const packed = packOperations(before);
    t.deepEqual(listOperations(packed), before);
    for (const [index, { id }] of before.entries()) t.is(findOperation(packed, id), index);
    t.is(findOperation(packed, last.id), -1);
    const awaited = before.slice(0, dropped).filter(({ verdict }) => verdict !== SerialVerdict.applied);
    t.is(highestAwaited(packed, dropped), Math.max(0, ...awaited.map(({ id }) => id.sequence)));
    t.is(oldestCounter(packed), before.find(({ stamp }) => stamp.counter !== 0)?.stamp.counter ?? 0);
  });
  await fc.assert(property);
});

test('an encoded Paxos state is refused if one of its operations has a nonzero reserved byte', (t) => {
  const id = operationIdOfStamp({ counter: 7, node: 1 });
  const operations = packOperations([{ id, stamp: { counter: 7, node: 1 }, verdict: SerialVerdict.applied }]);
  const bytes = encodeSerialState({ ...FRESH_SERIAL_STATE, content: SerialContent.tombstone, operations });
  t.true(isSerialState(viewOf(bytes), 0, bytes.length, 0));
  bytes[bytes.length - 1] = 1;
  t.false(isSerialState(viewOf(bytes), 0, bytes.length, 0));
});

test('an encoded Paxos state that is truncated before its value is refused', async (t) => {
  await fc.assert(
    fc.property(states, (state) => {
      const bytes = encodeSerialState(state);
      const { counter: accepted, node } = state.accepted;
      for (let end = 0; end < bytes.length - state.value.length; end++) {
        t.false(isSerialState(viewOf(bytes), 0, end, accepted));
        throws(() => decodeSerialState(bytes, viewOf(bytes), 0, end, accepted, node), ProtocolError);
      }
    }),
    { numRuns: 50 },
  );
});

test('the Paxos state of a counter is distinguished from other states, both decoded and encoded', async (t) => {
  const property = fc.property(states, fc.integer({ min: -1, max: 1 }), (state, more) => {
    const length = REGISTER_NUMBER_BYTES * (1 + countOperations(state.operations)) + more;
    const isValue = state.content === SerialContent.value;
    const shaped = isValue ? { ...state, value: new Uint8Array(length) } : state;
    const bytes = encodeSerialState(shaped);
    const isRegister = isValue ? more === 0 && state.hasRoot !== true : state.content === SerialContent.never;
    t.is(isRegisterState(shaped), isRegister);
    t.is(isRegisterShape(viewOf(bytes), 0, bytes.length), isRegister);
  });
  await fc.assert(property);
});

const key = fc.uint8Array({ minLength: 1, maxLength: 20 });
const id = fc.record({ sequence: counter.map((value) => value || 1), sessionLow: u32, sessionHigh: u32 });
const decided = states.filter(({ accepted }) => accepted.counter !== 0);

/** Fills the unused part of the `briefBytes` pool with 0xff, to expose uninitialised bytes. */
function dirtyPool(): void {
  const { buffer, byteOffset } = Buffer.allocUnsafe(8);
  new Uint8Array(buffer, byteOffset).fill(255);
}

/** Tests a round trip at any offset, and that truncation before the variable-length `tail` is refused. */
function roundTrips<T>(
  name: string,
  value: fc.Arbitrary<T>,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array, view: DataView, start: number, end: number) => unknown,
  tail: (value: T) => number,
): void {
  test(`${name} round-trips, and is refused when truncated`, async (t) => {
    const property = fc.property(value, fc.nat(7), (written, before) => {
      dirtyPool();
      const body = encode(written);
      const bytes = new Uint8Array(before + body.length);
      bytes.set(body, before);
      t.deepEqual(decode(bytes, viewOf(bytes), before, bytes.length), written);
      for (let end = before; end < bytes.length - tail(written); end++) {
        throws(() => decode(bytes, viewOf(bytes), before, end), ProtocolError);
      }
    });
    await fc.assert(property, { numRuns: 60 });
  });
}

const bytes = fc.uint8Array({ maxLength: 30 });
const namespace = fc.constantFrom(Namespace.key, Namespace.counter);
const request = { namespace, key, ttlMs: fc.oneof(fc.constant(0), counter), id: fc.option(id, { nil: undefined }) };

roundTrips(
  'cas',
  fc.record({
    ...request,
    isRepeated: fc.boolean(),
    expected: fc.option(bytes, { nil: undefined }),
    value: fc.option(bytes, { nil: undefined }),
  }),
  (value) => encodeSerialRequest(value, true),
  (buffer, view, start, end) => decodeSerialRequest(buffer, view, start, end, true, true),
  ({ value }) => value?.length ?? 0,
);
roundTrips(
  'a serial set',
  fc.record({ ...request, isRepeated: fc.boolean(), expected: fc.constant(undefined), value: bytes }),
  (value) => encodeSerialRequest(value, false),
  (buffer, view, start, end) => decodeSerialRequest(buffer, view, start, end, false, true),
  ({ value }) => value.length,
);
roundTrips(
  'the reply to cas',
  fc.record({ stamp, applied: fc.boolean(), actual: fc.option(bytes, { nil: undefined }) }),
  encodeCasReply,
  decodeCasReply,
  ({ actual }) => actual?.length ?? 0,
);
roundTrips(
  'a serial add',
  fc.record({
    name: key,
    amount: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n }),
    id: fc.option(id, { nil: undefined }),
    isRepeated: fc.boolean(),
  }),
  encodeSerialAdd,
  decodeSerialAdd,
  () => 0,
);
roundTrips(
  'a serial add with answered ids',
  fc.record({
    name: key,
    amount: fc.constant(1n),
    id,
    answered: fc.record({ above: fc.maxSafeNat(), upTo: fc.maxSafeNat() }),
    isRepeated: fc.boolean(),
  }),
  encodeSerialAdd,
  decodeSerialAdd,
  () => 0,
);
roundTrips(
  'the reply to a serial add',
  fc.record({ stamp, value: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }) }),
  encodeSerialAddReply,
  decodeSerialAddReply,
  () => 0,
);
roundTrips(
  'the reply to resolve',
  fc.record({ resolution: fc.constantFrom(1, 2, 3), stamp }),
  encodeResolveReply,
  decodeResolveReply,
  () => 0,
);
roundTrips('serialRead', fc.record({ namespace, key }), encodeSerialRead, decodeSerialRead, () => 0);
roundTrips('serialPrepare', fc.record({ namespace, ballot, key }), encodeSerialPrepare, decodeSerialPrepare, () => 0);
roundTrips(
  'serialAccept',
  fc.record({ namespace, key, proposal: decided }),
  encodeSerialAccept,
  decodeSerialAccept,
  ({ proposal }) => proposal.value.length,
);
roundTrips(
  'an answer of an acceptor',
  fc.oneof(
    fc.record({ kind: fc.constant('refused' as const), promised: ballot }),
    fc.record({ kind: fc.constant('state' as const), state: states }),
  ),
  encodeSerialAnswer,
  (buffer, view, start, end) => decodeSerialAnswer(buffer, view, start, end, true),
  (answer) => (answer.kind === 'state' ? answer.state.value.length : 0),
);
