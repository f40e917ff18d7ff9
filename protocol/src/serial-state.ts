import { briefCopy } from './bytes.js';
import { ProtocolError } from './errors.js';
import { readCounter, writeCounter } from './frame.js';
import { APPLIED_OPERATION_BYTES, type AppliedOperations, countOperations, NO_OPERATIONS } from './operation-ids.js';
import {
  BALLOT_BYTES,
  type Ballot,
  compareBallots,
  NO_BALLOT,
  readBallot,
  STAMP_BYTES,
  stampCounter,
  stampNode,
  type WireStamp,
  writeBallot,
  writeStamp,
} from './stamp.js';

/**
 * One acceptor's state of one key, as logged and as sent between nodes (PROTOCOL.md, "Serial state"). The counter and
 * node of the accepted ballot precede it: in the header of the record, or as a stamp in the frame.
 *
 *    0 u8 flags · 1 u8 content · 2 u16 operations · 4 u32 restart count of the accepted ballot
 *    8 promised ballot, flag 2 · stamp of the content, flag 4 · u64 forgotten, flag 8 · u64 deadline, flag 16
 *      operations of 28 bytes: id 16, stamp of the result 10, u8 verdict, u8 zero · value
 */
export const SERIAL_FIXED_BYTES = 8;
/** The most operations that a state remembers: 1023 × 28 = 28 KiB, plus 8 KiB of results for a counter. */
export const SERIAL_OPERATIONS_MAX = 1023;
/** A state keeps at least this many operations when it drops old ones. */
export const SERIAL_OPERATIONS_MIN = 8;

const SerialFlag = { vote: 1, promise: 2, stamp: 4, forgotten: 8, expires: 16, forgottenToBallot: 32 } as const;
const FLAGS_KNOWN = 63;

/** What the key holds: the accepted content or, before any accept, the plain version that the promise found. */
export const SerialContent = { never: 0, value: 1, tombstone: 2 } as const;

export interface SerialState {
  /** The acceptor refuses lower ballots. At or above `accepted`, except in a state that was streamed here. */
  readonly promised: Ballot;
  /** The ballot in which the content was accepted; `NO_BALLOT` for a bare promise over a plain version. */
  readonly accepted: Ballot;
  /** False if the state was streamed to a joining owner below its promise. It is reported, but counts as no vote. */
  readonly isVote: boolean;
  readonly content: number;
  readonly stamp: WireStamp;
  /** Unix milliseconds; 0: it never expires. */
  readonly expiresAtMs: number;
  /** 0 if no operation was dropped. Else at least 1: the top sequence of dropped ones whose first attempt may come. */
  readonly forgotten: number;
  /** The operations applied last. */
  readonly operations: AppliedOperations;
  readonly value: Uint8Array;
}

const NO_BYTES = new Uint8Array(0);
const NO_STAMP: WireStamp = { counter: 0, node: 0 };

/** The state of a key that was never written and has no promise. */
export const FRESH_SERIAL_STATE: SerialState = {
  promised: NO_BALLOT,
  accepted: NO_BALLOT,
  isVote: false,
  content: SerialContent.never,
  stamp: NO_STAMP,
  expiresAtMs: 0,
  forgotten: 0,
  operations: NO_OPERATIONS,
  value: NO_BYTES,
};

/** The flags that say which optional fields the body has. */
function flagsOf({ promised, accepted, stamp, forgotten, expiresAtMs, isVote }: SerialState): number {
  const hasStamp = stamp.counter !== accepted.counter || stamp.node !== accepted.node;
  let flags = isVote ? SerialFlag.vote : 0;
  if (compareBallots(promised, accepted) !== 0) flags |= SerialFlag.promise;
  if (hasStamp) flags |= SerialFlag.stamp;
  if (forgotten !== 0) flags |= forgotten === accepted.counter ? SerialFlag.forgottenToBallot : SerialFlag.forgotten;
  if (expiresAtMs !== 0) flags |= SerialFlag.expires;
  return flags;
}

/** Length of the encoded state. */
export function serialStateBytes(state: SerialState): number {
  return valueOffset(flagsOf(state), countOperations(state.operations)) + state.value.length;
}

/** Encodes the state without the accepted ballot's counter and node. */
export function encodeSerialState(state: SerialState): Uint8Array {
  const bytes = new Uint8Array(serialStateBytes(state));
  writeSerialState(bytes, new DataView(bytes.buffer), 0, state);
  return bytes;
}

/** Like `encodeSerialState`, but into `bytes` at `start`, which must have room. `view` covers the same memory. */
export function writeSerialState(bytes: Uint8Array, view: DataView, start: number, state: SerialState): void {
  const { promised, accepted, stamp, expiresAtMs, forgotten, operations, value } = state;
  const flags = flagsOf(state);
  view.setUint32(start, flags | (state.content << 8) | (countOperations(operations) << 16), true);
  view.setUint32(start + 4, accepted.generation, true);
  let at = start + SERIAL_FIXED_BYTES;
  if ((flags & SerialFlag.promise) !== 0) {
    writeBallot(view, at, promised);
    at += BALLOT_BYTES;
  }
  if ((flags & SerialFlag.stamp) !== 0) {
    writeStamp(view, at, stamp.counter, stamp.node);
    at += STAMP_BYTES;
  }
  if ((flags & SerialFlag.forgotten) !== 0) {
    writeCounter(view, at, forgotten);
    at += 8;
  }
  if ((flags & SerialFlag.expires) !== 0) {
    writeCounter(view, at, expiresAtMs);
    at += 8;
  }
  bytes.set(operations, at);
  bytes.set(value, at + operations.length);
}

/**
 * Reads the state in `bytes[start, end)`; `counter` and `node` belong to its accepted ballot. The operations and the
 * value are copies. Throws ProtocolError.
 */
export function decodeSerialState(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  counter: number,
  node: number,
): SerialState {
  return ownSerialState(viewSerialState(bytes, view, start, end, counter, node));
}

/** The state with its operations and value copied. */
export function ownSerialState(state: SerialState): SerialState {
  return { ...state, operations: copyOf(state.operations), value: copyOf(state.value) };
}

/**
 * Like `decodeSerialState`, but the operations and the value are views of `bytes`: use them at once, or call
 * `ownSerialState`. Copying them in every step of a round was the largest load on the garbage collector.
 */
export function viewSerialState(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  counter: number,
  node: number,
): SerialState {
  if (!isSerialState(view, start, end, counter)) {
    throw new ProtocolError('bad-request', start, 'a serial state is malformed');
  }
  const flags = view.getUint8(start);
  const accepted: Ballot = counter === 0 ? NO_BALLOT : { counter, node, generation: view.getUint32(start + 4, true) };
  let at = start + SERIAL_FIXED_BYTES;
  let promised = accepted;
  if ((flags & SerialFlag.promise) !== 0) {
    promised = readBallot(view, at);
    at += BALLOT_BYTES;
  }
  const stamp = serialStamp(view, start, counter, node);
  if ((flags & SerialFlag.stamp) !== 0) at += STAMP_BYTES;
  let forgotten = (flags & SerialFlag.forgottenToBallot) !== 0 ? counter : 0;
  if ((flags & SerialFlag.forgotten) !== 0) {
    forgotten = readCounter(view, at);
    at += 8;
  }
  let expiresAtMs = 0;
  if ((flags & SerialFlag.expires) !== 0) {
    expiresAtMs = readCounter(view, at);
    at += 8;
  }
  const operationsEnd = at + serialOperations(view, start) * APPLIED_OPERATION_BYTES;
  return {
    promised,
    accepted,
    isVote: (flags & SerialFlag.vote) !== 0,
    content: view.getUint8(start + 1),
    stamp,
    expiresAtMs,
    forgotten,
    operations: bytes.subarray(at, operationsEnd),
    value: bytes.subarray(operationsEnd, end),
  };
}

function copyOf(bytes: Uint8Array): Uint8Array {
  return bytes.length === 0 ? NO_BYTES : briefCopy(bytes, 0, bytes.length);
}

/** Whether `[start, end)` is a state that this version understands. */
export function isSerialState(view: DataView, start: number, end: number, counter: number): boolean {
  if (end - start < SERIAL_FIXED_BYTES) return false;
  const flags = view.getUint8(start);
  const content = view.getUint8(start + 1);
  const operations = serialOperations(view, start);
  if ((flags & ~FLAGS_KNOWN) !== 0 || content > SerialContent.tombstone) return false;
  if (operations > SERIAL_OPERATIONS_MAX) return false;
  if (counter === 0 && (view.getUint32(start + 4, true) !== 0 || (flags & SerialFlag.vote) !== 0)) return false;
  const isTwice = SerialFlag.forgotten | SerialFlag.forgottenToBallot;
  if ((flags & isTwice) === isTwice) return false;
  const valueAt = start + valueOffset(flags, operations);
  const isValue = content === SerialContent.value;
  if (valueAt > end || (!isValue && (valueAt !== end || (flags & SerialFlag.expires) !== 0))) return false;
  // Counters stay below 2^53, wherever they stand; fields follow each other as their flags do.
  let at = start + SERIAL_FIXED_BYTES;
  for (let flag: number = SerialFlag.promise; flag <= SerialFlag.expires; flag <<= 1) {
    if ((flags & flag) === 0) continue;
    if (view.getUint32(at + 4, true) >>> 21 !== 0) return false;
    at += flag === SerialFlag.promise ? BALLOT_BYTES : flag === SerialFlag.stamp ? STAMP_BYTES : 8;
  }
  for (; at < valueAt; at += APPLIED_OPERATION_BYTES) {
    if (view.getUint32(at + 4, true) >>> 21 !== 0 || view.getUint32(at + 20, true) >>> 21 !== 0) return false;
    if (view.getUint8(at + APPLIED_OPERATION_BYTES - 1) !== 0) return false;
  }
  return true;
}

/**
 * Offset of the value from the start of the body. This and the accessors below are hot: every lookup of a serial key
 * uses them. If a flipped bit announces a field that is missing, they return a wrong result but stay within `view`.
 */
export function serialValueOffset(view: DataView, start: number): number {
  return valueOffset(view.getUint8(start), serialOperations(view, start));
}
export function serialContent(view: DataView, start: number): number {
  return view.getUint8(start + 1);
}
/** The number of remembered operations. */
export function serialOperations(view: DataView, start: number): number {
  return view.getUint16(start + 2, true);
}
export function serialStamp(view: DataView, start: number, counter: number, node: number): WireStamp {
  const flags = view.getUint8(start);
  if ((flags & SerialFlag.stamp) === 0) return { counter, node };
  const at = start + SERIAL_FIXED_BYTES + ((flags & SerialFlag.promise) === 0 ? 0 : BALLOT_BYTES);
  if (at + STAMP_BYTES > view.byteLength) return { counter, node };
  return { counter: stampCounter(view, at), node: stampNode(view, at) };
}
/** Unix milliseconds from which on the value counts as absent; 0: it never expires. */
export function serialExpiresAtMs(view: DataView, start: number): number {
  const flags = view.getUint8(start);
  const end = start + valueOffset(flags, 0);
  return (flags & SerialFlag.expires) === 0 || end > view.byteLength ? 0 : readCounter(view, end - 8);
}
/** The ballot that the acceptor promised, of a state whose accepted ballot has this counter and node. */
export function serialPromised(view: DataView, start: number, counter: number, node: number): Ballot {
  const at = start + SERIAL_FIXED_BYTES;
  const isApart = (view.getUint8(start) & SerialFlag.promise) !== 0 && at + BALLOT_BYTES <= view.byteLength;
  if (isApart) return readBallot(view, at);
  return { counter, node, generation: view.getUint32(start + 4, true) };
}
export function serialIsVote(view: DataView, start: number): boolean {
  return (view.getUint8(start) & SerialFlag.vote) !== 0;
}

/** Bytes of a counter register's value, and of each remembered result. */
export const REGISTER_NUMBER_BYTES = 8;

/**
 * Whether a valid state has the shape of a counter's register: an i64 value, followed by the i64 result of each
 * remembered operation (PROTOCOL.md, "Serial state").
 */
export function isRegisterShape(view: DataView, start: number, end: number): boolean {
  const content = serialContent(view, start);
  if (content === SerialContent.never) return true;
  const operations = serialOperations(view, start);
  const bytes = end - start - serialValueOffset(view, start);
  return (
    content === SerialContent.value &&
    bytes === REGISTER_NUMBER_BYTES * (1 + operations) &&
    serialExpiresAtMs(view, start) === 0
  );
}

/** `isRegisterShape` for a decoded state. */
export function isRegisterState({ content, operations, value, expiresAtMs }: SerialState): boolean {
  if (content === SerialContent.never) return true;
  const bytes = REGISTER_NUMBER_BYTES * (1 + countOperations(operations));
  return content === SerialContent.value && value.length === bytes && expiresAtMs === 0;
}

function valueOffset(flags: number, operations: number): number {
  return (
    SERIAL_FIXED_BYTES +
    ((flags & SerialFlag.promise) === 0 ? 0 : BALLOT_BYTES) +
    ((flags & SerialFlag.stamp) === 0 ? 0 : STAMP_BYTES) +
    ((flags & SerialFlag.forgotten) === 0 ? 0 : 8) +
    ((flags & SerialFlag.expires) === 0 ? 0 : 8) +
    operations * APPLIED_OPERATION_BYTES
  );
}
