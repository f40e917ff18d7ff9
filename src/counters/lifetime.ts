import { COUNTER_LIFETIME_BYTES, EXPIRES_AT_MS_MAX, ProtocolError, readCounter } from '@memdb/protocol';
import { expiryAfter } from '../model/record.js';
import type { Request } from '../requests/request.js';

/** The most different expiries for which a counter takes plain adds with an exact time. */
export const COUNTER_TIMES_MAX = 256;

const STEP_MS_MIN = 1000;
const STEPS_PER_LIFETIME_MIN = 16;
/** The divisors of a second, so that serial adds still share their expiries with plain ones. None is over twice the one before. */
const SHORT_STEPS_MS: readonly number[] = [1, 2, 4, 5, 10, 20, 25, 50, 100, 125, 250, 500];
/** The most expiries that the adds with one time to live have at once. */
export const TIMES_PER_LIFETIME_MAX: number = 2 * STEPS_PER_LIFETIME_MIN + 1;

/**
 * When an add with this time to live expires: at the next multiple of a step, which is a second times a power of two. So one
 * lifetime takes at most 33 entries of a node, and different lifetimes share theirs.
 */
export function expiryOfAdd(wallMs: number, ttlMs: number): number {
  let stepMs = STEP_MS_MIN;
  while (2 * stepMs * STEPS_PER_LIFETIME_MIN <= ttlMs) stepMs *= 2;
  return expiryAtStep(wallMs, ttlMs, stepMs);
}

/** Like `expiryOfAdd`, with steps below a second. A step costs a register 16 bytes, but a plain counter a record for each node. */
export function expiryOfSerialAdd(wallMs: number, ttlMs: number): number {
  if (ttlMs >= STEP_MS_MIN * STEPS_PER_LIFETIME_MIN) return expiryOfAdd(wallMs, ttlMs);
  return expiryAtStep(wallMs, ttlMs, SHORT_STEPS_MS.findLast((ms) => ms * STEPS_PER_LIFETIME_MIN <= ttlMs) ?? 1);
}

function expiryAtStep(wallMs: number, ttlMs: number, stepMs: number): number {
  return Math.min(EXPIRES_AT_MS_MAX, Math.ceil(expiryAfter(wallMs, ttlMs) / stepMs) * stepMs);
}

/** Reads the end of the `counterAddExpiring` in `[body, end)` into `request`, and returns where its add ends. Throws ProtocolError. */
export function readLifetime(request: Request, view: DataView, body: number, end: number): number {
  const at = end - COUNTER_LIFETIME_BYTES;
  if (at < body) throw new ProtocolError('bad-request', body, 'counterAddExpiring is cut');
  request.ttlMs = readCounter(view, at);
  request.expiresAtMs = readCounter(view, at + 8);
  if ((request.ttlMs === 0) === (request.expiresAtMs === 0))
    throw new ProtocolError('bad-request', at, 'counterAddExpiring has either a time to live or an expiry');
  return at;
}
