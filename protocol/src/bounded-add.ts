import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { ProtocolError } from './errors.js';
import { decodeSerialAdd, encodeSerialAdd, type SerialAdd } from './serial-add.js';
import type { WireStamp } from './stamp.js';

/**
 * counterTryAdd (PROTOCOL.md, "Counters"): a serial add that counts only if the register's sum stays within a maximum.
 *
 * request  a serial counterAdd · u64 maximum · u64 time to live · u64 expiry
 * reply    stamp · u8 added · u8 has a wait · u16 0 · i64 value of the register · u64 wait in milliseconds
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
  return new BodyWriter().bytes(encodeSerialAdd(add)).bigint(add.max).u64(add.ttlMs).u64(add.expiresAtMs).finish();
}

/** Throws ProtocolError. */
export function decodeBoundedAdd(bytes: Uint8Array, view: DataView, start: number, end: number): BoundedAdd {
  if (end - start < TERMS_BYTES) throw new ProtocolError('bad-request', start, 'counterTryAdd is cut');
  const add = decodeSerialAdd(bytes, view, start, end - TERMS_BYTES);
  const terms = new BodyReader('counterTryAdd', bytes, view, end - TERMS_BYTES, end);
  const max = view.getBigInt64(terms.skip(8, 'maximum'), true);
  const [ttlMs, expiresAtMs] = [terms.u64('time to live'), terms.u64('expiry')];
  if (add.amount < 1n || add.amount > BOUNDED_AMOUNT_MAX || max < 0n) terms.fail('amount or maximum out of range');
  if (ttlMs !== 0 && expiresAtMs !== 0) terms.fail('both a time to live and an expiry');
  return { ...add, max, ttlMs, expiresAtMs };
}

export function encodeBoundedAddReply({ stamp, applied, value, waitMs }: BoundedAddReply): Uint8Array {
  const flags = new BodyWriter()
    .stamp(stamp)
    .u8(Number(applied))
    .u8(Number(waitMs !== undefined))
    .u16(0);
  return flags
    .bigint(value)
    .u64(waitMs ?? 0)
    .finish();
}

/** Throws ProtocolError. */
export function decodeBoundedAddReply(bytes: Uint8Array, view: DataView, start: number, end: number): BoundedAddReply {
  const body = new BodyReader('reply to counterTryAdd', bytes, view, start, end);
  const stamp = body.stamp();
  const [applied, hasWait] = [body.flag('added'), body.flag('has a wait')];
  body.zeros(2);
  const value = view.getBigInt64(body.skip(8, 'value'), true);
  const waitMs = body.u64('wait');
  body.finish();
  return { stamp, applied, value, waitMs: hasWait ? waitMs : undefined };
}
