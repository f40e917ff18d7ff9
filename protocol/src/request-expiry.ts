import { readCounter, writeCounter } from './frame.js';
import { KEY_REQUEST_FIXED_BYTES } from './limits.js';
import { Opcode, RequestOption } from './opcodes.js';

/**
 * A write carries its expiry in one u64: a time to live (option `ttl`), or an absolute time in Unix milliseconds
 * (option `expiresAt`).
 */

/** The `RequestOption` bit for a write with `ttlMs` or `expiresAtMs`; 0 if it has neither. Hot path. */
export function expiryOption(ttlMs: number, expiresAtMs: number): number {
  return expiresAtMs !== 0 ? RequestOption.expiresAt : ttlMs !== 0 ? RequestOption.ttl : 0;
}

/** Whether the request whose body begins at `body` is a write with an absolute expiry time. Hot path. */
export function carriesExpiry(opcode: number, view: DataView, body: number): boolean {
  const mayExpire =
    opcode === Opcode.set || opcode === Opcode.setMany || opcode === Opcode.cas || opcode === Opcode.change;
  return mayExpire && (view.getUint8(body + 1) & RequestOption.expiresAt) !== 0;
}

/**
 * Replaces, in place, a request's absolute expiry by the time to live that remains at `nowMs` (Unix ms). It is for
 * older nodes that lack `Feature.expiresAt`, which refuse a result above `TTL_MS_MAX`.
 */
export function replaceExpiryByTtl(opcode: number, view: DataView, body: number, nowMs: number): void {
  const keyBytes = opcode === Opcode.setMany ? 0 : view.getUint16(body + 2, true);
  const at = body + KEY_REQUEST_FIXED_BYTES + keyBytes;
  view.setUint8(body + 1, (view.getUint8(body + 1) & ~RequestOption.expiresAt) | RequestOption.ttl);
  writeCounter(view, at, Math.max(1, readCounter(view, at) - Math.ceil(nowMs)));
}
