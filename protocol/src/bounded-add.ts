import { BodyReader } from './body-reader.js';
import { ProtocolError } from './errors.js';
import { writeCounter } from './frame.js';
import { encodeWith, type OutgoingBuffer } from './outgoing-buffer.js';
import { appendSerialAdd, decodeSerialAdd, type SerialAdd } from './serial-add.js';
import { STAMP_BYTES, type WireStamp, writeStamp } from './stamp.js';

/**
 * counterTryAdd (PROTOCOL.md, "Counters"): a serial add that counts only if the counter's value stays within a maximum.
 *
 * request  a serial counterAdd · u64 maximum · u64 time to live · u64 expiry
 * reply    stamp · u8 added · u8 has a wait · u16 0 · i64 use of the maximum · u64 wait in milliseconds
 */
export interface BoundedAdd extends SerialAdd {
  /** From 0 to 2^63 − 1. The amount is from 1 to that. */
  readonly max: bigint;
  /** At least one of these two is 0. */
  readonly ttlMs: number;
  readonly expiresAtMs: number;
}

export interface BoundedAddReply {
  readonly stamp: WireStamp;
  readonly applied: boolean;
  readonly value: bigint;
  /** After how long the amount will fit; 0 if it did, and undefined if it never will. */
  readonly waitMs: number | undefined;
}

export const BOUNDED_AMOUNT_MAX: bigint = 2n ** 63n - 1n;
const TERMS_BYTES = 24;

export function encodeBoundedAdd(add: BoundedAdd): Uint8Array {
  return encodeWith(appendBoundedAdd, add);
}

/** Hot path. */
export function appendBoundedAdd(out: OutgoingBuffer, add: BoundedAdd): void {
  appendSerialAdd(out, add);
  const at = out.reserve(TERMS_BYTES);
  out.view.setBigInt64(at, add.max, true);
  writeCounter(out.view, at + 8, add.ttlMs);
  writeCounter(out.view, at + 16, add.expiresAtMs);
}

/** Throws ProtocolError. Hot path. */
export function decodeBoundedAdd(bytes: Uint8Array, view: DataView, start: number, end: number): BoundedAdd {
  if (end - start < TERMS_BYTES) throw new ProtocolError('bad-request', start, 'counterTryAdd is cut');
  const { name, amount, id, answered, isRepeated, awaitsAll } = decodeSerialAdd(bytes, view, start, end - TERMS_BYTES);
  const terms = new BodyReader('counterTryAdd', bytes, view, end - TERMS_BYTES, end);
  const max = view.getBigInt64(terms.skip(8, 'maximum'), true);
  const ttlMs = terms.u64('time to live');
  const expiresAtMs = terms.u64('expiry');
  if (amount < 1n || amount > BOUNDED_AMOUNT_MAX || max < 0n) terms.fail('amount or maximum out of range');
  if (awaitsAll === true) terms.fail('a majority decides a bounded add');
  if (ttlMs !== 0 && expiresAtMs !== 0) terms.fail('both a time to live and an expiry');
  return { name, amount, id, answered, isRepeated, max, ttlMs, expiresAtMs };
}

export const BOUNDED_ADD_REPLY_BYTES: number = STAMP_BYTES + 20;

export function encodeBoundedAddReply(reply: BoundedAddReply): Uint8Array {
  const bytes = new Uint8Array(BOUNDED_ADD_REPLY_BYTES);
  writeBoundedAddReply(new DataView(bytes.buffer), 0, reply);
  return bytes;
}

/** Hot path. */
export function writeBoundedAddReply(view: DataView, at: number, reply: BoundedAddReply): void {
  const { stamp, applied, value, waitMs } = reply;
  writeStamp(view, at, stamp.counter, stamp.node);
  view.setUint32(at + STAMP_BYTES, (applied ? 1 : 0) | (waitMs === undefined ? 0 : 256), true);
  view.setBigInt64(at + STAMP_BYTES + 4, value, true);
  writeCounter(view, at + STAMP_BYTES + 12, waitMs ?? 0);
}

/** Throws ProtocolError. */
export function decodeBoundedAddReply(bytes: Uint8Array, view: DataView, start: number, end: number): BoundedAddReply {
  const body = new BodyReader('reply to counterTryAdd', bytes, view, start, end);
  const stamp = body.stamp();
  const applied = body.flag('added');
  const hasWait = body.flag('has a wait');
  body.zeros(2);
  const value = view.getBigInt64(body.skip(8, 'value'), true);
  const waitMs = body.u64('wait');
  body.finish();
  return { stamp, applied, value, waitMs: hasWait ? waitMs : undefined };
}
