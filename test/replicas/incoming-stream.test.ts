import {
  FRAME_HEADER_BYTES,
  Opcode,
  ProtocolError,
  STREAM_RUN_HEADER_BYTES,
  writeStreamRunHeader,
} from '@memdb/protocol';
import test from 'ava';
import { RECORD_HEADER_BYTES, RecordKind, writeRecordHeader } from '../../src/model/record.js';
import { Turn } from '../../src/ports/turn.js';
import { IncomingStream } from '../../src/replicas/incoming-stream.js';
import { ReplySink, testReplies } from '../harness/support/reply-sink.js';
import { StorageWorld } from '../harness/support/storage-world.js';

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
