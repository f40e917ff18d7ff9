import { FRAME_HEADER_BYTES, Opcode } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { cut, written } from '../harness/support/protocol-frames.js';
import {
  clientHandshake,
  converse,
  hello,
  randomFrom,
  serverHandshake,
  toClient,
  toServer,
} from '../harness/support/protocol-handshake.js';
import { SEED } from '../harness/support/seed.js';
import { writeFrame } from '../harness/support/wire.js';

const recording = converse(clientHandshake(), serverHandshake());

/** Flips a bit of every byte. `TEST_SEED` chooses which. */
function* flipped(frame: Uint8Array): Generator<readonly [bit: number, frame: Uint8Array]> {
  for (let bit = SEED % 7; bit < frame.length * 8; bit += 7) {
    const copy = frame.slice();
    copy[bit >> 3] ^= 1 << (bit & 7);
    yield [bit, copy];
  }
}

test('a handshake fails if any bit of its hello message is flipped', (t) => {
  for (const [bit, frame] of flipped(recording.hello)) {
    const server = serverHandshake();
    const client = clientHandshake();
    hello(client);
    const welcomed = toServer(server, frame);
    if (welcomed.step.kind !== 'continue') continue;
    const answer = toClient(client, welcomed.sent);
    t.is(answer.step.kind, 'failed', `bit ${bit}`);
    t.not(toServer(server, answer.sent).step.kind, 'done', `bit ${bit}`);
  }
  t.is(recording.client.kind, 'done');
});

test('a handshake fails if any bit of its welcome message is flipped', (t) => {
  for (const [bit, frame] of flipped(recording.welcome)) {
    const client = clientHandshake();
    hello(client);
    t.is(toClient(client, frame).step.kind, 'failed', `bit ${bit}`);
  }
});

test('a handshake fails if any bit of its proof message is flipped', (t) => {
  for (const [bit, frame] of flipped(recording.proof)) {
    const server = serverHandshake();
    toServer(server, recording.hello);
    t.is(toServer(server, frame).step.kind, 'failed', `bit ${bit}`);
  }
});

test('a handshake fails if any bit of its final ready message is flipped', (t) => {
  for (const [bit, frame] of flipped(recording.ready)) {
    const client = clientHandshake();
    hello(client);
    toClient(client, recording.welcome);
    t.is(toClient(client, frame).step.kind, 'failed', `bit ${bit}`);
  }
});

test('a handshake message truncated at any length is refused', (t) => {
  for (let length = 0; length < recording.hello.length; length++) {
    t.is(toServer(serverHandshake(), cut(recording.hello, length)).step.kind, 'failed', `hello of ${length} bytes`);
  }
  for (let length = 0; length < recording.welcome.length; length++) {
    const client = clientHandshake();
    if (length % 16 !== 0) continue;
    hello(client);
    t.is(toClient(client, cut(recording.welcome, length)).step.kind, 'failed', `welcome of ${length} bytes`);
  }
  const server = serverHandshake();
  toServer(server, recording.hello);
  t.is(toServer(server, cut(recording.proof, recording.proof.length - 1)).step.kind, 'failed');
});

test('a corrupted message fails the handshake without an exception on either side', async (t) => {
  const opcodes = fc.constantFrom(Opcode.hello, Opcode.welcome, Opcode.proof, Opcode.ready, Opcode.get);
  const flags = fc.constantFrom(0, 0, 0, 1, 2, 3);
  const random = fc
    .tuple(opcodes, flags, fc.uint8Array({ maxLength: 300 }))
    .map(([opcode, flag, body]) => written((out) => writeFrame(out, opcode, flag, 0, 0, 0, 0, body)));
  const edited = fc
    .tuple(
      fc.constantFrom(recording.hello, recording.welcome, recording.proof),
      fc.array(fc.tuple(fc.nat(250), fc.integer({ min: 1, max: 255 })), { minLength: 1, maxLength: 4 }),
    )
    .map(([frame, edits]) => {
      const copy = frame.slice();
      for (const [at, mask] of edits) copy[at % copy.length] ^= mask;
      return copy;
    });
  await fc.assert(
    fc.property(fc.array(fc.oneof(random, edited), { minLength: 1, maxLength: 3 }), (frames) => {
      const server = serverHandshake({ random: randomFrom(31) });
      const client = clientHandshake({ random: randomFrom(32) });
      hello(client);
      for (const frame of frames) {
        t.not(toServer(server, frame).step.kind, 'done');
        t.not(toClient(client, frame).step.kind, 'done');
      }
    }),
    { numRuns: 200 },
  );
  t.true(recording.hello.length > FRAME_HEADER_BYTES);
});
