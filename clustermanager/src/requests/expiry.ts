import type { Change } from '@memdb/client';
import { type Lifetime, lifetimeFor } from '@memdb/protocol';
import type { World } from '../platform/world.js';

/** The expiry that a request gives a value: a time to live, an absolute time, or neither. */
export interface RequestedExpiry {
  readonly ttlMs?: number | undefined;
  readonly expiresAt?: Date | undefined;
}

/** Converts a request's expiry to the options of a `set` or `cas`; undefined for a value that never expires. */
export function lifetimeOf({ ttlMs, expiresAt }: RequestedExpiry, world: World): Lifetime | undefined {
  return ttlMs === undefined ? expiresAt && { expiresAt } : lifetimeFor(ttlMs, world.wallMs());
}

/** Converts a time to live or expiry time to the `expiry` field of a conditional update (`db.change`). */
export function changeExpiryOf(lifetime: Lifetime | undefined): NonNullable<Change['expiry']> {
  if (lifetime === undefined) return 'never';
  return 'ttlMs' in lifetime ? lifetime : { at: lifetime.expiresAt };
}
