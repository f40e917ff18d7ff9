import test from 'ava';
import type { ReplyError } from '../../src/requests/replies.js';
import type { Request } from '../../src/requests/request.js';
import { OperationPool, type SerialOperation } from '../../src/serial/operation.js';
import { KeyRouter, type KeyRouterOptions } from '../../src/server/key-router.js';
import { writeOf } from '../harness/support/serial-rounds.js';

/** Node 1, in epoch 1, which gets operations from a node in epoch 2. */
function nodeBehind() {
  const state = {
    epoch: 1,
    ofHash: () => ({}),
    proposer: 2,
    isEarlierOneAtNode2: false,
    isPlainWriteHere: false,
    refused: [] as string[],
    sentTo: [] as number[],
  };
  const router = new KeyRouter({
    self: 1,
    sets: state,
    longKeys: { has: () => false },
    deadlines: { isOverdue: () => true },
    reach: { needsRelay: () => false },
    router: {
      directory: { route: () => state.proposer },
      submit: (_: SerialOperation, to: number) => state.sentTo.push(to),
    },
    coordinator: {
      pool: new OperationPool(),
      isInFlight: () => false,
      refuse: (_: SerialOperation, { code }: ReplyError) => state.refused.push(code),
    },
    writes: { isInFlight: () => state.isPlainWriteHere },
    store: { awaitsCompaction: false },
    forwarder: { requests: { hasConflictingRequest: () => state.isEarlierOneAtNode2 && state.proposer !== 2 } },
  } as unknown as KeyRouterOptions);
  const request = { target: { session: {} }, isForwarded: true, epoch: 2 } as Request;
  const send = (count: number, value = new Uint8Array(2 ** 20)): void => {
    for (let sequence = 1; sequence <= count; sequence++)
      router.runSerially(writeOf(value, { sequence, sessionLow: 1, sessionHigh: 2 ** 31 }), request);
  };
  return { state, router, send };
}

test('forwarded operations that wait for a newer epoch stay within a memory budget', (t) => {
  const { state, router, send } = nodeBehind();
  send(66);
  t.deepEqual([router.pending, ...state.refused.splice(0)], [64, 'overloaded', 'overloaded']);
  router.sweep();
  t.deepEqual(state.refused.splice(0), new Array(64).fill('timeout'));
  send(64);
  state.epoch = 2;
  router.flush();
  t.like(state, { refused: [], sentTo: new Array(64).fill(2) });
  t.is(router.pending, 0);
});

test('an operation that has waited for an epoch does not overtake one that was passed on before', (t) => {
  const { state, router, send } = nodeBehind();
  state.isEarlierOneAtNode2 = true;
  send(1);
  Object.assign(state, { epoch: 2, proposer: 1 });
  router.flush();
  t.deepEqual(state.sentTo, []);
  state.isEarlierOneAtNode2 = false;
  router.flush();
  t.deepEqual(state.sentTo, [1]);
});

test('a former replica passes a forwarded write on only after the one that it still coordinates', (t) => {
  const { state, router, send } = nodeBehind();
  Object.assign(state, { epoch: 2, isPlainWriteHere: true });
  send(1);
  t.deepEqual(state.sentTo, []);
  state.isPlainWriteHere = false;
  router.flush();
  t.deepEqual(state.sentTo, [2]);
});
