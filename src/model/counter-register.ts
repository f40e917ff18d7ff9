import type { CounterParts, SerialState } from '@memdb/protocol';
import {
  countOperations,
  decodeCounterParts,
  REGISTER_NUMBER_BYTES,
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

/** The value of a register's state without its operations. */
export function registerWithoutResults({ value, operations }: SerialState): Uint8Array {
  const partsAt = (1 + countOperations(operations)) * REGISTER_NUMBER_BYTES;
  return Buffer.concat([value.subarray(0, REGISTER_NUMBER_BYTES), value.subarray(partsAt)]);
}

export function isInt64(number: bigint): boolean {
  return BigInt.asIntN(64, number) === number;
}
