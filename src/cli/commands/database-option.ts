import { InvalidArgumentError, Option } from 'commander';
import { DATABASE_ADVICE, parseDatabaseNumber } from '../../migrate/key-address.js';

/** The option `--database`, which names a Redis database. */
export function databaseOption(description: string, flag = '--database'): Option {
  return new Option(`${flag} <number>`, description).argParser((text) => {
    const database = parseDatabaseNumber(text);
    if (database === undefined) throw new InvalidArgumentError(`Give ${DATABASE_ADVICE}.`);
    return database;
  });
}
