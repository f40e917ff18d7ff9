import { Flag, FRAME_HEADER_BYTES, Opcode, viewOf, writeFrameHeader } from '@memdb/protocol';
import test from 'ava';
import {
  OutgoingRequests,
  WHILE_CONNECTED,
  WHILE_REACHABLE,
  WITHIN_EPOCH,
} from '../../src/cluster/links/outgoing-requests.js';

/** Sends one request with each of the terms, in epoch 1. */
function asking() {
  const [correlations, ends, node] = [[] as number[], [] as string[], { epoch: 1 }];
  const requests = new OutgoingRequests(
    { isUp: true, send: (_opcode, _body, correlation) => correlations.push(correlation) },
    { turn: { nowMs: 0 }, epoch: () => node.epoch },
  );
  for (const [name, terms] of Object.entries({
    epoch: WITHIN_EPOCH,
    reachable: WHILE_REACHABLE,
    connected: WHILE_CONNECTED,
  }))
    requests.ask(Opcode.status, undefined, terms, (answer) => ends.push(`${name} ${answer ? 'answered' : 'failed'}`));
  const replyToAll = (epoch: number, flags = 0): void => {
    const bytes = new Uint8Array(FRAME_HEADER_BYTES);
    for (const correlation of correlations) {
      writeFrameHeader(viewOf(bytes), 0, 0, Opcode.status, flags, correlation, 0, 0, epoch);
      requests.onReply(bytes, viewOf(bytes), 0, bytes.length);
    }
  };
  return { requests, ends, node, replyToAll };
}

test('a request fails when its terms say so, and a late answer is ignored', (t) => {
  const { requests, ends, replyToAll } = asking();
  requests.expire(4999, true);
  t.deepEqual(ends, []);
  requests.expire(5000, true);
  t.deepEqual(ends.splice(0), ['epoch failed']);
  requests.expire(5000, false);
  t.deepEqual(ends.splice(0), ['reachable failed']);
  requests.onDown();
  replyToAll(1);
  t.deepEqual(ends, ['connected failed']);
});

test('a refusal fails a request', (t) => {
  const { ends, replyToAll } = asking();
  replyToAll(1, Flag.error);
  t.deepEqual(ends, ['epoch failed', 'reachable failed', 'connected failed']);
});

test('an answer from another epoch fails only a request that is bound to its own', (t) => {
  const { ends, replyToAll } = asking();
  replyToAll(2);
  t.deepEqual(ends, ['epoch failed', 'reachable answered', 'connected answered']);
});

test('a new epoch drops the requests that do not outlive theirs', (t) => {
  const { ends, node, replyToAll } = asking();
  node.epoch = 2;
  replyToAll(1);
  t.deepEqual(ends, ['reachable answered', 'connected answered']);
});
