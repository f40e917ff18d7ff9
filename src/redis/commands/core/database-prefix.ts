import { viewOf } from '@memdb/protocol';
import { DATABASE_PREFIX_BYTES, databaseAt, databaseKeyPrefix } from '../../../model/database-prefix.js';
import { DatabaseRange } from '../../../model/database-range.js';
import { RedisError } from './reply.js';

/** The name by which a door calls the one stored key of an atomic database, after its prefix. */
export const ROOT_KEY = '';

/** The cluster's database that a client calls `number`. Throws RedisError if it has none. */
export function databaseIn(range: DatabaseRange, number: bigint | number): number {
  const database = range.databaseOf(Number(number));
  if (database === undefined) throw new RedisError('ERR DB index is out of range');
  return database;
}

/** The key prefix of a database. Throws RedisError if there is no such database. */
export function prefixOfDatabase(number: bigint): Uint8Array {
  return databaseKeyPrefix(databaseIn(DatabaseRange.ALL, number));
}

/** Splits a stored key into its database number and the key within that database. */
export function databaseOfKey(key: Uint8Array): { readonly database: number; readonly key: Uint8Array } {
  const database = databaseAt(viewOf(key), 0, key.length);
  return { database, key: database === 0 ? key : key.subarray(DATABASE_PREFIX_BYTES) };
}
