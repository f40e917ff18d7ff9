import {
  Consistency,
  decodeErrorBody,
  Feature,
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
import type { MemdbOpening } from './memdb-opening.js';
import { type Operation, RequestPool } from './request-pool.js';

const REQUEST_HEAD = 4;
const STAMP_BYTES = 12;
const ID_BYTES = 16;
const AMOUNT_BYTES = 8;
/** The range of answered ids: a u64 above which it begins, and a u64 at which it ends. */
const ANSWERED_BYTES = 16;
/** Offset of the sender's Lamport counter in a frame. */
const COUNTER_AT = 16;
const DEADLINE_MS = 2000;
/** The same name for all: what is compared is how many clients get through to one counter. */
export const COUNTER_NAME: string = 'counter'.padEnd(KEY_BYTES, '.');
/** Option of a counterAdd at consistency serial. */
const ADD_OPERATION = 2;

interface Clock {
  sequence: number;
  /** The sequences of each connection's unanswered requests. */
  readonly inFlight: Map<LoadConnection, number[]>;
}

/**
 * Serial operations: a compare-and-set that finds what it expects (`cas`: the key's own value; `create`: none), or adds to
 * one counter. Each request has an id of its own, as the client of this repository gives it: a Lamport counter above all
 * that was seen; it is patched in when the request leaves. Like that client, a `cas` also says which ids were answered,
 * if the node can take that.
 */
export function memdbSerialWire(open: () => MemdbOpening | undefined): Wire {
  const clock: Clock = { sequence: 1, inFlight: new Map() };
  let last: MemdbOpening | undefined;
  const opening = (): MemdbOpening | undefined => {
    last = open();
    return last;
  };
  const patch = (bytes: Buffer, count: number, connection: LoadConnection): void => {
    const operation = connection.pool?.operation ?? 'cas';
    const idAt = idOffset(operation);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let answered = clock.sequence;
    for (const [first] of clock.inFlight.values()) if (first <= answered) answered = first - 1;
    const inFlight = clock.inFlight.get(connection) ?? [];
    clock.inFlight.set(connection, inFlight);
    let at = 0;
    for (let request = 0; request < count; request++) {
      clock.sequence++;
      writeCounter(view, at + COUNTER_AT, clock.sequence);
      writeCounter(view, at + idAt, clock.sequence);
      if ((bytes[at + FRAME_HEADER_BYTES + 1] & RequestOption.answered) !== 0)
        writeCounter(view, at + idAt + ID_BYTES + 8, answered);
      inFlight.push(clock.sequence);
      at += 4 + view.getUint32(at, true);
    }
  };
  return {
    pool: (operation, order) => pool(operation, order, ((last?.features ?? 0) & Feature.answered) !== 0),
    reader: (requests) => new SerialReader(requests.operation, clock),
    opening,
    patch,
  };
}

function idOffset(operation: Operation): number {
  return FRAME_HEADER_BYTES + REQUEST_HEAD + KEY_BYTES + (operation === 'add' ? AMOUNT_BYTES : 0);
}

function pool(operation: Operation, order: Uint32Array, reportsAnswered: boolean): RequestPool {
  const keyOffset = FRAME_HEADER_BYTES + REQUEST_HEAD;
  if (operation === 'add') {
    const bodyBytes = REQUEST_HEAD + KEY_BYTES + AMOUNT_BYTES + ID_BYTES;
    return new RequestPool(operation, order, FRAME_HEADER_BYTES + bodyBytes, keyOffset, (bytes, offset, index) => {
      const view = begin(bytes, offset, bodyBytes, Opcode.counterAdd, index, ADD_OPERATION);
      bytes.write(COUNTER_NAME, offset + keyOffset, 'latin1');
      view.setUint32(offset + keyOffset + KEY_BYTES, 1, true);
      writeSession(view, offset + idOffset(operation));
    });
  }
  const isCreate = operation === 'create';
  const expectedBytes = isCreate ? 0 : VALUE_BYTES;
  const idBytes = ID_BYTES + (reportsAnswered ? ANSWERED_BYTES : 0);
  const bodyBytes = REQUEST_HEAD + KEY_BYTES + idBytes + 4 + expectedBytes + VALUE_BYTES;
  const options =
    RequestOption.operation | (reportsAnswered ? RequestOption.answered : 0) | (isCreate ? 0 : RequestOption.expected);
  return new RequestPool(operation, order, FRAME_HEADER_BYTES + bodyBytes, keyOffset, (bytes, offset, index, key) => {
    const view = begin(bytes, offset, bodyBytes, Opcode.cas, index, options);
    bytes.write(keyText(key), offset + keyOffset, 'latin1');
    const idAt = offset + idOffset(operation);
    writeSession(view, idAt);
    view.setUint32(idAt + idBytes, expectedBytes, true);
    if (!isCreate) bytes.write(valueText(key), idAt + idBytes + 4, 'latin1');
    bytes.write(valueText(key), idAt + idBytes + 4 + expectedBytes, 'latin1');
  });
}

function begin(
  bytes: Buffer,
  offset: number,
  bodyBytes: number,
  opcode: number,
  index: number,
  options: number,
): DataView {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  bytes.fill(0, offset, offset + FRAME_HEADER_BYTES + bodyBytes);
  writeFrameHeader(view, offset, bodyBytes, opcode, 0, index, DEADLINE_MS, 0, 0);
  view.setUint32(offset + FRAME_HEADER_BYTES, Consistency.serial | (options << 8) | (KEY_BYTES << 16), true);
  return view;
}

/** The session of an operation id, with the bit of a client; sequences are unique within it. */
function writeSession(view: DataView, at: number): void {
  view.setUint32(at + 8, process.pid, true);
  view.setUint32(at + 12, 0x80000000, true);
}

class SerialReader implements ReplyReader {
  errors = 0;
  mismatches = 0;
  private readonly isCas: boolean;
  private readonly clock: Clock;

  constructor(operation: Operation, clock: Clock) {
    this.isCas = operation !== 'add';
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
      else if (this.isCas && view.getUint8(at + FRAME_HEADER_BYTES + STAMP_BYTES) !== 1) this.mismatches++;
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

  /**
   * The first requests of all connections leave before any reply has told the servers' clock: their ids may be older than all
   * that the contended counter remembers. The client library, which knows it from the topology, would ask again with a new id.
   */
  private onError(bytes: Buffer, view: DataView, start: number, end: number): void {
    const { code, outcome } = decodeErrorBody(bytes, view, start, end);
    if (!this.isCas && code === 'operation-forgotten' && outcome === 'not-applied') return;
    if (this.errors++ === 0) process.stderr.write(`error reply: ${code}, ${outcome}\n`);
  }
}
