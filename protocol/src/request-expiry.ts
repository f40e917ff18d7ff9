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

/** Whether the request whose body begins at `body` has option `expiresAt`. Hot path. */
export function carriesExpiry(opcode: number, view: DataView, body: number): boolean {
  const mayExpire =
    opcode === Opcode.set || opcode === Opcode.setMany || opcode === Opcode.cas || opcode === Opcode.change;
  return mayExpire && (view.getUint8(body + 1) & RequestOption.expiresAt) !== 0;
}

/**
 * Rewrites a request that `carriesExpiry` for a node without feature `expiresAt`: it gets the time to live left at
 * `nowMs` (Unix milliseconds). That node refuses more than `TTL_MS_MAX`.
 */
export function replaceExpiryByTtl(opcode: number, view: DataView, body: number, nowMs: number): void {
  const keyBytes = opcode === Opcode.setMany ? 0 : view.getUint16(body + 2, true);
  const at = body + KEY_REQUEST_FIXED_BYTES + keyBytes;
  view.setUint8(body + 1, (view.getUint8(body + 1) & ~RequestOption.expiresAt) | RequestOption.ttl);
  writeCounter(view, at, Math.max(1, readCounter(view, at) - Math.ceil(nowMs)));
}
