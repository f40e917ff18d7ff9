import { BodyWriter } from './body-writer.js';
import { ProtocolError } from './errors.js';
import { readCounter, writeCounter } from './frame.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';

/** What the adds of a counter sum to, by their expiry in Unix milliseconds, which is 0 for never. A counter without parts does not exist. */
export type CounterParts = Map<number, bigint>;

/** A part is its u64 expiry and its i64 sum, in a reply to `counterParts` and in a register. */
export const COUNTER_PART_BYTES = 16;
/** A `counterAddExpiring` is a `counterAdd`, followed by a u64 time to live and a u64 expiry. One of them is 0. */
export const COUNTER_LIFETIME_BYTES = 16;

export function withLifetime(add: Uint8Array, ttlMs: number, expiresAtMs: number): Uint8Array {
  return ttlMs === 0 && expiresAtMs === 0 ? add : new BodyWriter().bytes(add).u64(ttlMs).u64(expiresAtMs).finish();
}

/** Does for the add at the end of `out` what `withLifetime` does. Hot path. */
export function appendLifetime(out: OutgoingBuffer, ttlMs: number, expiresAtMs: number): void {
  if (ttlMs === 0 && expiresAtMs === 0) return;
  const at = out.reserve(COUNTER_LIFETIME_BYTES);
  writeCounter(out.view, at, ttlMs);
  writeCounter(out.view, at + 8, expiresAtMs);
}

export function addToPart(parts: CounterParts, expiresAtMs: number, amount: bigint): void {
  parts.set(expiresAtMs, (parts.get(expiresAtMs) ?? 0n) + amount);
}

/** Adds to `into` the `parts` that still count at `wallMs`, and returns it. */
export function addLiveParts(into: CounterParts, parts: CounterParts, wallMs: number): CounterParts {
  for (const [expiresAtMs, sum] of parts)
    if (expiresAtMs === 0 || expiresAtMs > wallMs) addToPart(into, expiresAtMs, sum);
  return into;
}

export function sumOfParts(parts: CounterParts): bigint {
  let sum = 0n;
  for (const part of parts.values()) sum += part;
  return sum;
}

/** The sums must fit into 64 bits. */
export function encodeCounterParts(parts: Iterable<readonly [number, bigint]>): Uint8Array {
  const body = new BodyWriter();
  for (const [expiresAtMs, sum] of parts) body.u64(expiresAtMs).bigint(sum);
  return body.finish();
}

/** Throws ProtocolError. */
export function decodeCounterParts(view: DataView, start: number, end: number): CounterParts {
  if ((end - start) % COUNTER_PART_BYTES !== 0)
    throw new ProtocolError('bad-request', start, 'a part of a counter is cut');
  const parts: CounterParts = new Map();
  for (let at = start; at < end; at += COUNTER_PART_BYTES)
    parts.set(readCounter(view, at), view.getBigInt64(at + 8, true));
  return parts;
}
