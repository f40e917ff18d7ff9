import type { Client, Key, ReadOptions, Value } from '@memdb/client';
import { expiryAfter } from '@memdb/protocol';
import type { World } from '../platform/world.js';

/** The expiry of a `change` that stores a value; `ttlMs` is undefined for one that stays. */
export function expiryOf(ttlMs: number | undefined, world: World): 'never' | ReturnType<typeof expiryAfter> {
  return ttlMs === undefined ? 'never' : expiryAfter(ttlMs, world.wallMs());
}

/** Stores a value. As over the Redis protocol, a life too long for a plain write makes the write serial. */
export async function store(
  db: Client,
  world: World,
  { key, value, ttlMs }: { readonly key: Key; readonly value: Value; readonly ttlMs: number | undefined },
  options: ReadOptions = {},
): Promise<void> {
  const expiry = expiryOf(ttlMs, world);
  if (expiry === 'never') await db.set(key, value, options);
  else if ('ttlMs' in expiry) await db.set(key, value, { ...options, ...expiry });
  else {
    const { consistency: _, ...limits } = options;
    await db.change(key, { then: { set: value }, expiry }, limits);
  }
}
