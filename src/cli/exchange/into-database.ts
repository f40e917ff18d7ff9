import { databaseOfKey } from '../../redis/commands/database-prefix.js';
import type { EntryOrRejection } from './entry.js';
import { addressIn } from './key-address.js';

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
