import {
  FRAME_HEADER_BYTES,
  frameOpcode,
  Opcode,
  ProtocolError,
  STREAM_RUN_HEADER_BYTES,
  writeStreamRunHeader,
} from '@memdb/protocol';
import test from 'ava';
import { RECORD_HEADER_BYTES, RecordKind, writeRecordHeader } from '../../src/model/record.js';
import { Turn } from '../../src/ports/turn.js';
import { IncomingStream } from '../../src/replicas/incoming-stream.js';
import { viewOf, written } from '../harness/support/protocol-frames.js';
import { ReplySink, testReplies } from '../harness/support/reply-sink.js';
import { StorageWorld } from '../harness/support/storage-world.js';
import { writeFrame } from '../harness/support/wire.js';

/** A StorageError from the socket's callback would let one flipped bit at a sender end every receiver's process. */
test('a replicated batch with a bad checksum closes its connection, and does not crash the receiving node', (t) => {
  const world = new StorageWorld(1);
  const sink = new ReplySink();
  const { timers, clock } = world.world.createPorts('receiver');
  const stream = new IncomingStream(world.store, testReplies(), sink, new Turn(timers, clock));
  const bytes = new Uint8Array(FRAME_HEADER_BYTES + STREAM_RUN_HEADER_BYTES + RECORD_HEADER_BYTES + 4);
  const view = new DataView(bytes.buffer);
  view.setUint8(5, Opcode.streamRun);
  writeStreamRunHeader(view, FRAME_HEADER_BYTES, {
    streamId: 1,
    segmentGeneration: 1,
    segmentOffset: 4096,
    options: 0,
    lastLsn: 1,
  });
  const record = FRAME_HEADER_BYTES + STREAM_RUN_HEADER_BYTES;
  writeRecordHeader(view, record, RecordKind.value, RECORD_HEADER_BYTES + 4, 4, 10, 2, 0);
  t.throws(() => stream.onRecordBatch(0, bytes, view, 0, bytes.length), { instanceOf: ProtocolError });
  t.is(world.store.lastLsn, 0);
});

/** An acknowledgement covers all earlier records of its stream. */
test('after a refused batch a replica acknowledges no later one, until the stream begins anew', (t) => {
  const [sender, receiver] = [1, 2].map((seed) => new StorageWorld(seed, { durability: 'none' }));
  const sink = new ReplySink();
  const { timers, clock } = receiver.world.createPorts('receiver');
  const stream = new IncomingStream(receiver.store, testReplies(), sink, new Turn(timers, clock));
  /** Sends one new record in epoch 2, and returns the opcodes of the answers. */
  const send = (streamId: number, epochOfReceiver: number): number[] => {
    const lastLsn = sender.set('key', 'value', sender.store.lastLsn + 1);
    const { segment, offset, bytes } = sender.store.appended;
    const body = new Uint8Array(STREAM_RUN_HEADER_BYTES + bytes);
    const place = { segmentGeneration: segment.generation, segmentOffset: offset };
    writeStreamRunHeader(viewOf(body), 0, { streamId, ...place, options: 0, lastLsn });
    body.set(segment.bytes.subarray(offset, offset + bytes), STREAM_RUN_HEADER_BYTES);
    const frame = written((out) => writeFrame(out, Opcode.streamRun, 0, 0, 0, lastLsn, 2, body));
    sink.out.clear();
    stream.onRecordBatch(epochOfReceiver, frame, viewOf(frame), 0, frame.length);
    return sink.out.end === 0 ? [] : [frameOpcode(sink.out.view, 0)];
  };
  t.deepEqual([send(1, 1), send(1, 2), send(2, 2)], [[Opcode.streamRun], [], [Opcode.streamAck]]);
});
