import {
  Consistency,
  decodeErrorBody,
  Flag,
  FRAME_HEADER_BYTES,
  frameCounter,
  frameFlags,
  Opcode,
  RequestOption,
  writeCounter,
  writeFrameHeader,
} from '@memdb/protocol';
import { KEY_BYTES, keyText, VALUE_BYTES, valueText } from './key-space.js';
import type { LoadConnection, ReplyReader, Wire } from './load-connection.js';
import { type Operation, RequestPool } from './request-pool.js';

const REQUEST_HEAD = 4;
const STAMP_BYTES = 12;
const ID_BYTES = 16;
const KEY_AT: number = FRAME_HEADER_BYTES + REQUEST_HEAD;
const ID_AT: number = KEY_AT + KEY_BYTES;
/** The range of answered ids: a u64 above which it begins, and a u64 at which it ends. */
const ANSWERED_BYTES = 16;
/** Offset of the sender's Lamport counter in a frame. */
const COUNTER_AT = 16;
const DEADLINE_MS = 2000;

interface Clock {
  sequence: number;
  /** The sequences of each connection's unanswered requests. */
  readonly inFlight: Map<LoadConnection, number[]>;
}

/**
 * A compare-and-set that expects the key's own value. Each request has an id of its own, as the client library gives it:
 * a Lamport counter above all that was seen, patched in when the request leaves. It also says which ids were answered.
 */
export function memdbSerialWire(opening: Wire['opening']): Wire {
  const clock: Clock = { sequence: 1, inFlight: new Map() };
  const patch = (bytes: Buffer, count: number, connection: LoadConnection): void => {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let answered = clock.sequence;
    for (const [first] of clock.inFlight.values()) if (first <= answered) answered = first - 1;
    const inFlight = clock.inFlight.get(connection) ?? [];
    clock.inFlight.set(connection, inFlight);
    let at = 0;
    for (let request = 0; request < count; request++) {
      clock.sequence++;
      writeCounter(view, at + COUNTER_AT, clock.sequence);
      writeCounter(view, at + ID_AT, clock.sequence);
      writeCounter(view, at + ID_AT + ID_BYTES + 8, answered);
      inFlight.push(clock.sequence);
      at += 4 + view.getUint32(at, true);
    }
  };
  return { pool, reader: () => new SerialReader(clock), opening, patch };
}

function pool(operation: Operation, order: Uint32Array): RequestPool {
  const expectedAt = ID_AT + ID_BYTES + ANSWERED_BYTES;
  const frameBytes = expectedAt + 4 + 2 * VALUE_BYTES;
  const options = RequestOption.operation | RequestOption.answered | RequestOption.expected;
  return new RequestPool(operation, order, frameBytes, KEY_AT, (bytes, offset, index, key) => {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    bytes.fill(0, offset, offset + frameBytes);
    writeFrameHeader(view, offset, frameBytes - FRAME_HEADER_BYTES, Opcode.cas, 0, index, DEADLINE_MS, 0, 0);
    view.setUint32(offset + FRAME_HEADER_BYTES, Consistency.serial | (options << 8) | (KEY_BYTES << 16), true);
    bytes.write(keyText(key), offset + KEY_AT, 'latin1');
    writeSession(view, offset + ID_AT);
    view.setUint32(offset + expectedAt, VALUE_BYTES, true);
    bytes.write(valueText(key).repeat(2), offset + expectedAt + 4, 'latin1');
  });
}

/** The session of an operation id, with the bit of a client; sequences are unique within it. */
function writeSession(view: DataView, at: number): void {
  view.setUint32(at + 8, process.pid, true);
  view.setUint32(at + 12, 0x80000000, true);
}

class SerialReader implements ReplyReader {
  errors = 0;
  mismatches = 0;
  private readonly clock: Clock;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  read(bytes: Buffer, view: DataView, start: number, end: number, connection: LoadConnection): number {
    let at = start;
    let replies = 0;
    while (end - at >= FRAME_HEADER_BYTES) {
      const next = at + 4 + view.getUint32(at, true);
      if (next > end) break;
      const flags = frameFlags(view, at);
      if ((flags & Flag.error) !== 0) this.onError(bytes, view, at + FRAME_HEADER_BYTES, next);
      else if (view.getUint8(at + FRAME_HEADER_BYTES + STAMP_BYTES) !== 1) this.mismatches++;
      const counter = frameCounter(view, at);
      if (counter > this.clock.sequence) this.clock.sequence = counter;
      replies++;
      at = next;
    }
    // Replies may overtake each other by a little. No request is ever retried, so that does no harm.
    this.clock.inFlight.get(connection)?.splice(0, replies);
    connection.receiveCursor += replies;
    return at;
  }

  private onError(bytes: Buffer, view: DataView, start: number, end: number): void {
    const { code, outcome } = decodeErrorBody(bytes, view, start, end);
    if (this.errors++ === 0) process.stderr.write(`error reply: ${code}, ${outcome}\n`);
  }
}
