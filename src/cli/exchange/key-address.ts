import { DATABASES, databaseKeyPrefix, isAtomicDatabase } from '../../model/database-prefix.js';
import { databaseOfKey } from '../../redis/commands/database-prefix.js';
import type { EntryOrRejection } from './entry.js';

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

/** Moves the keys of a source into one database. They must come from one too, or equal names would collide. */
export async function* intoDatabase(
  source: AsyncIterable<EntryOrRejection>,
  target: number,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  let first: number | undefined;
  for await (const line of source) {
    if (!('entry' in line) || line.entry.kind === 'counter') {
      yield line;
      continue;
    }
    const { place } = line;
    const { database, ...entry } = line.entry;
    const from = database === undefined ? databaseOfKey(entry.key) : { database, key: entry.key };
    first ??= from.database;
    if (from.database === first) yield { place, entry: { ...entry, ...addressIn(target, from.key) } };
    else {
      const reason = `its key is of database ${from.database}, and earlier ones of database ${first}: --database takes the keys of one, as export --database writes them`;
      yield { place, reason };
    }
  }
}
