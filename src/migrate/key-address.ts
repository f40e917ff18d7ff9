import { byteText, textBytes } from '@memdb/protocol';
import { DATABASES, databaseKeyPrefix, isAtomicDatabase } from '../model/database-prefix.js';
import { type DatabaseRange, describeDatabases } from '../model/database-range.js';
import { databaseOfKey } from '../redis/commands/core/database-prefix.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';

/** Where a key is. */
export interface KeyAddress {
  readonly key: Uint8Array;
  /**
   * The atomic database that has the key. Undefined for the others, whose number is a prefix of `key`. It can be 0 in a
   * line of a file, until `Selection` has placed that.
   */
  readonly database?: number | undefined;
  /** Set for a line of a file that is marked as a key of an application's main store. */
  readonly isOfMainStore?: true;
}

export const DATABASE_ADVICE: string = `a whole number from 0 to ${DATABASES - 1}`;

export function parseDatabaseNumber(text: string): number | undefined {
  return /^\d{1,3}$/.test(text) && Number(text) < DATABASES ? Number(text) : undefined;
}

/** The cluster's database that an access key calls `number`. Throws CliError if it has none. */
export function requireDatabase(range: DatabaseRange, number: number, advice = '', application?: string): number {
  const database = range.databaseOf(number);
  if (database !== undefined) return database;
  const holder = application === undefined ? 'this access key' : `${application}'s Redis store`;
  const owned = `${range.isAll ? 'MemDB' : holder} has ${describeDatabases(0, range.count)}`;
  throw new CliError('usage', ExitCode.usage, `${owned}, and no database ${number}${advice}`);
}

export function addressIn(database: number, name: Uint8Array): KeyAddress {
  if (isAtomicDatabase(database)) return { key: name, database };
  return { key: database === 0 ? name : Buffer.concat([databaseKeyPrefix(database), name]) };
}

/** The database of a key, and its name there. */
export function placeOf({ key, database }: KeyAddress): { readonly database: number; readonly name: Uint8Array } {
  if (database !== undefined) return { database, name: key };
  const stored = key[0] === 0xff ? databaseOfKey(key) : { database: 0, key };
  return { database: stored.database, name: stored.key };
}

/** A string that stands for a key in a `Map`. */
export function idOf(address: KeyAddress): string {
  const { database, name } = placeOf(address);
  return String.fromCharCode(database) + byteText(name);
}

export function addressOfId(id: string): KeyAddress {
  return addressIn(id.charCodeAt(0), textBytes(id.slice(1)));
}

/** The number of the atomic database that would be stored under this key, if there is one. */
export function atomicDatabaseOfRoot(key: Uint8Array): number | undefined {
  const { database } = databaseOfKey(key);
  return isAtomicDatabase(database) ? database : undefined;
}
