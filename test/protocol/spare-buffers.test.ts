import { FrameReader, flushTo, Opcode, OutgoingBuffer } from '@memdb/protocol';
import test from 'ava';
import { viewOf, written } from '../harness/support/protocol-frames.js';
import { writeFrame } from '../harness/support/wire.js';

// All tests of a process share the spare buffers, so these run one after the other.

const CHUNK_BYTES = 50_000;

function ping(bodyBytes: number, filling: number): Uint8Array {
  return written((out) => writeFrame(out, Opcode.ping, 0, 1, 0, 5, 0, new Uint8Array(bodyBytes).fill(filling)));
}

function readerOf(onFrame: (frame: Uint8Array) => void): FrameReader {
  return new FrameReader({
    maxFrameBytes: 16_000_000,
    onFrame: (bytes, _view, start, end) => onFrame(bytes.subarray(start, end)),
  });
}

function push(reader: FrameReader, stream: Uint8Array, from: number = 0, to: number = stream.length): void {
  for (let at = from; at < to; at += CHUNK_BYTES) {
    const chunk = stream.slice(at, Math.min(to, at + CHUNK_BYTES));
    reader.push(chunk, viewOf(chunk), 0, chunk.length);
  }
}

/** Fills `count` buffers at once, which takes the fitting spare buffers out of the pool. */
function filled(count: number, bytes: number): Uint8Array[] {
  return Array.from({ length: count }, () => {
    const out = new OutgoingBuffer();
    out.append(new Uint8Array(bytes).fill(0xee));
    return out.bytes;
  });
}

test.serial('consecutive long frames are assembled in the same buffer', (t) => {
  const places = new Set<ArrayBufferLike>();
  const reader = readerOf((frame) => places.add(frame.buffer));
  const frame = ping(700_000, 1);
  push(reader, frame);
  places.clear();
  for (let count = 0; count < 5; count++) push(reader, frame);
  t.is(places.size, 1);
});

test.serial('interleaved long frames of several connections do not mix', (t) => {
  const streams = [1, 2, 3].map((number) => [300_000, 70_000, 500_001].map((bytes) => ping(bytes * number, number)));
  const wholes = streams.map((frames) => new Uint8Array(Buffer.concat(frames)));
  const readers = streams.map((frames) =>
    readerOf((frame) => {
      // A handler that writes a long reply must not be given the memory of the frame that it reads.
      filled(4, frame.length / 2);
      t.is(Buffer.compare(frame, frames.shift() as Uint8Array), 0);
    }),
  );
  for (let at = 0; streams.some((frames) => frames.length > 0); at += CHUNK_BYTES) {
    for (const [index, whole] of wholes.entries())
      push(readers[index], whole, at, Math.min(whole.length, at + CHUNK_BYTES));
  }
});

test.serial('a peer that announces a long frame and sends little is not given a large spare buffer', (t) => {
  const frame = ping(4_000_000, 1);
  const reader = readerOf(() => {});
  push(reader, frame);
  push(reader, frame, 0, 1000);
  t.true(reader.heldBytes <= 2000);
  push(reader, frame, 1000, 40_000);
  t.true(reader.heldBytes <= 8 * 40_000);
});

test.serial('a buffer retained by a connection is reused only after its bytes are sent', (t) => {
  const out = new OutgoingBuffer();
  out.append(new Uint8Array(400_000).fill(1));
  const kept = out.bytes;
  let onLeft: (() => void) | undefined;
  flushTo(out, {
    write: (_bytes, _start, _end, callback) => {
      onLeft = callback;
      return false;
    },
  });
  t.false(filled(40, 400_000).includes(kept));
  onLeft?.();
  t.true(filled(1, 400_000).includes(kept));
});

test.serial('an output buffer that stays in use after a synchronous write is not returned to the pool', (t) => {
  const out = new OutgoingBuffer();
  out.append(new Uint8Array(400_000));
  let onLeft: (() => void) | undefined;
  flushTo(out, {
    write: (_bytes, _start, _end, callback) => {
      onLeft = callback;
      return true;
    },
  });
  onLeft?.();
  t.false(filled(40, 400_000).includes(out.bytes));
});
