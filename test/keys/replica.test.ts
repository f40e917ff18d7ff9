import { FRAME_HEADER_BYTES, Opcode, ProtocolError, VERSION_HEADER_BYTES, writeStamp } from '@memdb/protocol';
import test from 'ava';
import { Replica } from '../../src/keys/replica.js';
import { RecordKind } from '../../src/model/record.js';
import { HeldReplies } from '../../src/requests/held-replies.js';
import { viewOf, written } from '../harness/support/protocol-frames.js';
import { ReplySink, testReplies } from '../harness/support/reply-sink.js';
import { StorageWorld } from '../harness/support/storage-world.js';
import { writeFrame } from '../harness/support/wire.js';

/**
 * One flipped bit in a repair frame can yield a stamp far above every clock. If stored, it would crash the node at the
 * next purge, and above 2^53 make the log unreadable at a restart.
 */
test('a repair with a stamp above the clock of its sender is refused, and nothing is stored', (t) => {
  const world = new StorageWorld(1);
  world.untilAdmitted();
  const replies = testReplies();
  const replica = new Replica(world.store, replies, new HeldReplies(replies), 7);
  const sink = new ReplySink();
  const repair = (counter: number): Uint8Array => {
    const body = new Uint8Array(VERSION_HEADER_BYTES + 4);
    const view = viewOf(body);
    view.setUint8(0, RecordKind.value);
    view.setUint16(2, 1, true);
    writeStamp(view, 4, counter, 2);
    return written((out) => writeFrame(out, Opcode.repair, 0, 7, 100, 1000, 1, body));
  };
  for (const counter of [1001, 2 ** 40, 2 ** 53 + 2 ** 60]) {
    const frame = repair(counter);
    t.throws(() => replica.repair(sink, frame, viewOf(frame), 0, frame.length), { instanceOf: ProtocolError });
  }
  t.is(world.store.lastLsn, 0);
  const frame = repair(1000);
  t.is(frame.length, FRAME_HEADER_BYTES + VERSION_HEADER_BYTES + 4);
  replica.repair(sink, frame, viewOf(frame), 0, frame.length);
  t.is(world.store.lastLsn, 1);
});
