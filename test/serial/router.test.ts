import { Opcode } from '@memdb/protocol';
import test from 'ava';
import { PENDING_PAXOS_VALUE_BYTES_MAX } from '../../src/model/limits.js';
import type { ReplyError, ReplyTarget } from '../../src/replies/replies.js';
import type { ReplyContext } from '../../src/replies/request.js';
import { OperationPool, type SerialOperation } from '../../src/serial/operation.js';
import { SerialRouter, type SerialRouterOptions } from '../../src/serial/router.js';
import { writeOf } from '../harness/support/serial-rounds.js';

const MiB = 2 ** 20;
const REPLY_TO = { target: {} as ReplyTarget, opcode: Opcode.set, correlation: 1, deadlineMs: 1000 };

test('forwarded operations waiting for a newer cluster configuration stay within a memory budget', (t) => {
  const refused: ReplyError[] = [];
  const expired: SerialOperation[] = [];
  const forwarded: number[] = [];
  const sets = {
    epoch: 1,
    ofHash: () => ({ coordinates: false, members: [] }),
    preferenceListOfHash: () => Uint16Array.of(2),
  };
  const router = new SerialRouter({
    lamport: { current: 0 },
    self: 1,
    sets,
    zones: { areSeveral: false },
    links: [],
    coordinator: {
      pool: new OperationPool(),
      refuse: (_: SerialOperation, error: ReplyError) => refused.push(error),
      expire: (operation: SerialOperation) => expired.push(operation),
    },
    forwarder: { chooseReplica: () => 2, forwardPaxosOperation: ({ opcode }: ReplyContext) => forwarded.push(opcode) },
  } as unknown as SerialRouterOptions);
  const value = new Uint8Array(MiB);
  const fits = PENDING_PAXOS_VALUE_BYTES_MAX / MiB + 1;
  const send = (count: number): void => {
    for (let index = 0; index < count; index++) {
      const id = { sequence: index + 1, sessionLow: 1, sessionHigh: 2 ** 31 };
      router.submit(writeOf(value, id).setReplyContext(REPLY_TO), 2, 2);
    }
  };

  send(fits + 2);
  t.is(router.waiting, fits);
  t.deepEqual(
    refused.splice(0).map(({ code, outcome }) => `${code} ${outcome}`),
    ['overloaded not-applied', 'overloaded not-applied'],
  );

  router.sweep(1000);
  t.is(expired.length, fits);
  send(fits + 1);
  t.is(refused.splice(0).length, 1);

  sets.epoch = 2;
  router.onEpoch();
  t.is(forwarded.length, fits);
  sets.epoch = 1;
  send(fits);
  t.is(refused.length, 0);
});
