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
import { hasJustExpired } from './fresh-expiry.js';
import { recordEnd } from './record.js';
import { recordHasValue, serialStateOffset, valueExpiresAtMs } from './serial-record.js';

/**
 * The value of a counter's register, which holds its serial adds:
 *
 *     i64 sum of the adds that never expire · i64 result of each remembered operation · the parts that expire
 *
 * The state expires with its last part. A deleted register is one that has expired long ago, so it keeps the results for retries.
 * The parts of the first milliseconds never count. They are **marks**, with these numbers in the place of an expiry.
 */
export const Mark = {
  /** The Lamport counter at which a deletion has last begun or ended. */
  deletion: 1,
  /** When the deletion began whose entries are still being removed, in Unix milliseconds. No entry counts meanwhile. */
  deletingSince: 2,
  /** Parts up to this expiry have expired, whatever a clock says. */
  expiredUpTo: 3,
} as const;
export const MARK_MAX: number = Mark.expiredUpTo;

/** As the amount of a `counterDelete` between nodes, it begins a deletion. 0 only clears the register, and a higher amount ends that deletion. */
export const BEGIN_DELETION = -1n;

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
  // That part only keeps the register from expiring.
  if (parts.has(Mark.deletingSince) && parts.get(0) === 0n) parts.delete(0);
  for (const mark of Object.values(Mark)) parts.delete(mark);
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

/** What the marks of a register say. The object is reused. Hot path. */
export class RegisterMarks {
  /** The Lamport counter of the deletion that is under way; 0 without one. */
  deletion = 0;
  /** The time by which its parts are judged. */
  nowMs = 0;
  /** Whether a part has just expired, and no round has marked that. */
  hasUnmarkedExpiry = false;

  /** Reads a verified record of a register that has a value. Without one, `view` is undefined. */
  read(view: DataView | undefined, offset: number, wallMs: number): this {
    this.deletion = 0;
    this.nowMs = wallMs;
    this.hasUnmarkedExpiry = false;
    if (view === undefined) return this;
    const body = serialStateOffset(view, offset);
    const start = body + serialValueOffset(view, body) + (1 + serialOperations(view, body)) * REGISTER_NUMBER_BYTES;
    let deletion = 0;
    let isDeleting = false;
    let markedMs = 0;
    let lastExpiredMs = 0;
    for (let at = start, end = recordEnd(view, offset); at < end; at += COUNTER_PART_BYTES) {
      const expiresAtMs = readCounter(view, at);
      if (expiresAtMs === Mark.deletion) deletion = readCounter(view, at + 8);
      else if (expiresAtMs === Mark.deletingSince) isDeleting = true;
      else if (expiresAtMs === Mark.expiredUpTo) markedMs = readCounter(view, at + 8);
      else if (expiresAtMs <= wallMs) lastExpiredMs = Math.max(lastExpiredMs, expiresAtMs);
    }
    if (isDeleting) this.deletion = deletion;
    this.nowMs = Math.max(wallMs, markedMs);
    this.hasUnmarkedExpiry = lastExpiredMs > markedMs && hasJustExpired(lastExpiredMs, wallMs);
    return this;
  }
}

/** The value of a register's state without its operations. */
export function registerWithoutResults({ value, operations }: SerialState): Uint8Array {
  const partsAt = (1 + countOperations(operations)) * REGISTER_NUMBER_BYTES;
  return Buffer.concat([value.subarray(0, REGISTER_NUMBER_BYTES), value.subarray(partsAt)]);
}

export function isInt64(number: bigint): boolean {
  return BigInt.asIntN(64, number) === number;
}

/** A counter's deletion that has not ended after this time has probably lost its coordinator. */
export const DELETION_MS_MAX = 3000;
