import { DATABASES, isAtomicDatabase } from './database-prefix.js';

/** What an atomic database may evict, in Redis's words. */
export const EVICTION_POLICIES = ['noeviction', 'volatile-lru', 'allkeys-lru'] as const;
export type EvictionPolicy = (typeof EVICTION_POLICIES)[number];

/** The number in the name of a cluster setting `database.N.eviction`; undefined unless it is that of an atomic database. */
export function databaseOfEvictionSetting(name: string): number | undefined {
  const database = Number(/^database\.([1-9]\d+)\.eviction$/.exec(name)?.[1]);
  return database < DATABASES && isAtomicDatabase(database) ? database : undefined;
}

/** The policies of the databases that evict. */
export function evictionPoliciesOf(
  settings: readonly { readonly name: string; readonly value: string }[],
): Map<number, EvictionPolicy> {
  const policies = new Map<number, EvictionPolicy>();
  for (const { name, value } of settings) {
    const database = databaseOfEvictionSetting(name);
    if (database !== undefined && (value === 'volatile-lru' || value === 'allkeys-lru')) policies.set(database, value);
  }
  return policies;
}

/** For each key: its share of the headers of pages, and its slot in the proposer's index. */
const KEY_OVERHEAD_BYTES = 32;

/** What counts against the budget of a database. Unlike the memory in use, it falls as soon as a key is evicted. */
export function liveBytesOf(bytes: number, keys: number): number {
  return bytes + keys * KEY_OVERHEAD_BYTES;
}
