import type { CounterParts, SerialState } from '@memdb/protocol';
import {
  COUNTER_PART_BYTES,
  countOperations,
  decodeCounterParts,
  REGISTER_NUMBER_BYTES,
  readCounter,
  serialOperations,
  serialValueOffset,
} from '@memdb/protocol';
import { recordEnd } from './record.js';
import { recordHasValue, serialStateOffset, valueExpiresAtMs } from './serial-record.js';

/**
 * The value of a counter's register, which holds its serial adds:
 *
 *     i64 sum of the adds that never expire · i64 result of each remembered operation · the parts that expire
 *
 * The state expires with its last part. A deleted register is one that has expired long ago, so it keeps the results for retries.
 * The part of that time, which never counts, holds the Lamport counter of the last deletion.
 */
export const DELETED_AT_MS = 1;

/** The most different expiries in one register. */
export const REGISTER_TIMES_MAX = 1024;

/** The parts in the value `view[start, end)` of a state with so many operations and this expiry. Some may have expired. */
export function readRegister(
  view: DataView,
  start: number,
  end: number,
  operations: number,
  expiresAtMs: number,
): CounterParts {
  if (start === end) return new Map();
  const parts = decodeCounterParts(view, start + (1 + operations) * REGISTER_NUMBER_BYTES, end);
  return expiresAtMs === 0 ? parts.set(0, view.getBigInt64(start, true)) : parts;
}

/** The parts in a verified record of a register. */
export function partsOfRegisterAt(view: DataView, offset: number): CounterParts {
  if (!recordHasValue(view, offset)) return new Map();
  const body = serialStateOffset(view, offset);
  const parts = readRegister(
    view,
    body + serialValueOffset(view, body),
    recordEnd(view, offset),
    serialOperations(view, body),
    valueExpiresAtMs(view, offset),
  );
  parts.delete(DELETED_AT_MS);
  return parts;
}

export interface Int64Sum {
  addInt64(high: number, low: number): void;
}

/** Adds to `sum` the parts that count at `wallMs`, of a verified record of a register that has a value. Hot path. */
export function addRegisterAt(view: DataView, offset: number, wallMs: number, sum: Int64Sum): void {
  const body = serialStateOffset(view, offset);
  const start = body + serialValueOffset(view, body);
  const end = recordEnd(view, offset);
  sum.addInt64(view.getInt32(start + 4, true), view.getUint32(start, true));
  for (let at = start + (1 + serialOperations(view, body)) * REGISTER_NUMBER_BYTES; at < end; at += COUNTER_PART_BYTES)
    if (readCounter(view, at) > wallMs) sum.addInt64(view.getInt32(at + 12, true), view.getUint32(at + 8, true));
}

/** The value of a register's state without its operations. */
export function registerWithoutResults({ value, operations }: SerialState): Uint8Array {
  const partsAt = (1 + countOperations(operations)) * REGISTER_NUMBER_BYTES;
  return Buffer.concat([value.subarray(0, REGISTER_NUMBER_BYTES), value.subarray(partsAt)]);
}

export function isInt64(number: bigint): boolean {
  return BigInt.asIntN(64, number) === number;
}
