import { DATABASES, databaseKeyPrefix, isAtomicDatabase } from '../../model/database-prefix.js';
import { databaseOfKey } from '../../redis/commands/database-prefix.js';

/** Where a key is. */
export interface KeyAddress {
  readonly key: Uint8Array;
  /** The atomic database that has the key. Undefined for the others, whose number is a prefix of `key`. */
  readonly database?: number | undefined;
}

export const DATABASE_ADVICE: string = `a whole number from 0 to ${DATABASES - 1}`;

export function parseDatabaseNumber(text: string): number | undefined {
  return /^\d{1,3}$/.test(text) && Number(text) < DATABASES ? Number(text) : undefined;
}

export function addressIn(database: number, name: Uint8Array): KeyAddress {
  if (isAtomicDatabase(database)) return { key: name, database };
  return { key: database === 0 ? name : Buffer.concat([databaseKeyPrefix(database), name]) };
}

/** The number of the atomic database that would be stored under this key, if there is one. */
export function atomicDatabaseOfRoot(key: Uint8Array): number | undefined {
  const { database } = databaseOfKey(key);
  return isAtomicDatabase(database) ? database : undefined;
}
