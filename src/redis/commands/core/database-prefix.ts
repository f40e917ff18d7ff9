import { viewOf } from '@memdb/protocol';
import { DATABASE_PREFIX_BYTES, DATABASES, databaseAt, databaseKeyPrefix } from '../../../model/database-prefix.js';
import { RedisError } from './reply.js';

/** The name by which a door calls the one stored key of an atomic database, after its prefix. */
export const ROOT_KEY = '';

/** The key prefix of a database. Throws RedisError if there is no such database. */
export function prefixOfDatabase(number: bigint): Uint8Array {
  if (number < 0n || number >= DATABASES) throw new RedisError('ERR DB index is out of range');
  return databaseKeyPrefix(Number(number));
}

/** Splits a stored key into its database number and the key within that database. */
export function databaseOfKey(key: Uint8Array): { readonly database: number; readonly key: Uint8Array } {
  const database = databaseAt(viewOf(key), 0, key.length);
  return { database, key: database === 0 ? key : key.subarray(DATABASE_PREFIX_BYTES) };
}
