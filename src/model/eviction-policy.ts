import type { EvictionPolicy } from '@memdb/protocol';

/** What the cluster's settings say of one atomic database. */
export interface DatabaseLimit {
  readonly policy: EvictionPolicy;
  /** The most live bytes; infinite for no limit. */
  readonly bytesMax: number;
}

export const NO_DATABASE_LIMIT: DatabaseLimit = { policy: 'noeviction', bytesMax: Number.POSITIVE_INFINITY };

export const DATABASE_FULL_MESSAGE =
  'this database is at its limit (memdb databases shows it), and no eviction makes room for this: delete keys, raise database.N.max_memory or storage.max_memory, or change database.N.eviction; volatile-lru evicts only keys with an expiry. For an application, use memdb app set';

export const APPLICATION_FULL_MESSAGE =
  'this application is at its limit (memdb app list shows it): delete data, or raise the limit with memdb app set --memory';

export const TOO_MANY_TOMBSTONES_MESSAGE =
  'this node has no such key, and its application has no room for another tombstone; they are purged while all replicas are up';

/** For each key: its share of the headers of pages, and its slot in the proposer's index. */
const KEY_OVERHEAD_BYTES = 32;

/** What counts against the limit and the budget of a database. Unlike the memory in use, it falls as soon as a key is evicted. */
export function liveBytesOf(bytes: number, keys: number): number {
  return bytes + keys * KEY_OVERHEAD_BYTES;
}

/** Whether a database that evicts nothing has outgrown its limit. A restore may, since it must lose nothing. Hot path. */
export function isBeyond(
  { policy, bytesMax }: DatabaseLimit,
  database: { readonly bytes: number; readonly count: number; readonly isRestoring: boolean },
): boolean {
  if (policy !== 'noeviction' || bytesMax === Number.POSITIVE_INFINITY) return false;
  return liveBytesOf(database.bytes, database.count) > bytesMax && !database.isRestoring;
}

/** The most that each can get of `total`, if none takes more than its limit and the others get equally much. */
export function equalShare(total: number, limits: readonly number[]): number {
  let left = total;
  for (const [at, limit] of limits.toSorted((one, other) => one - other || 0).entries()) {
    if (limit > left / (limits.length - at)) return left / (limits.length - at);
    left -= limit;
  }
  return Number.POSITIVE_INFINITY;
}
