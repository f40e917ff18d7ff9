import type { Duration, Timestamp } from '@bufbuild/protobuf/wkt';
import { EXPIRES_AT_MS_MAX, parseDurationMs, parseExpiresAtMs } from '@memdb/protocol';
import { badRequest } from '../requests/problem.js';

/** Converts a protobuf TTL to milliseconds, rounded up so that no value expires early. Throws ApiError if invalid. */

export function ttlMsOf(ttl: Duration): number {
  const ms = millisecondsOf(ttl);
  if (ms >= 1) return ms;
  throw badRequest('ttl must be positive, with nanos from 0 to 999,999,999. Leave it out for a value that stays.');
}

export function expiresAtOf(expiresAt: Timestamp): Date {
  const ms = millisecondsOf(expiresAt);
  if (ms >= 1 && ms <= EXPIRES_AT_MS_MAX) return new Date(ms);
  throw badRequest('expires_at must be a time in the calendar after 1970, with nanos from 0 to 999,999,999.');
}

function millisecondsOf({ seconds, nanos }: Duration | Timestamp): number {
  return nanos >= 0 && nanos < 1e9 ? Number(seconds) * 1000 + Math.ceil(nanos / 1e6) : Number.NaN;
}

/**
 * Converts a time field to protobuf's JSON format; undefined for other fields. Protobuf's own parser
 * would take "5s500ms" for five seconds, and February 30 for March 2.
 */
export function normalizeJsonTimeField(name: string, text: string): string | undefined {
  if (name === 'ttl') {
    if (/^-?\d+(?:\.\d{1,9})?s$/.test(text)) return text;
    const ms = parseDurationMs(text);
    if (ms === undefined) throw badRequest('ttl is a time with its unit, such as 0.5s, 30s, 5m, 2h or 7d.');
    return `${(ms / 1000).toFixed(3)}s`;
  }
  if (name !== 'expiresAt' && name !== 'expires_at') return undefined;
  const ms = parseExpiresAtMs(text);
  if (typeof ms === 'string') throw badRequest(`${name} ${ms}.`);
  return new Date(ms).toISOString();
}
