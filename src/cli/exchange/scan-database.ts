import type { Client } from '@memdb/client';
import { byteText } from '@memdb/protocol';
import { databaseKeyPrefix, isAtomicDatabase } from '../../model/database-prefix.js';
import { databaseOfKey } from '../../redis/commands/database-prefix.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { CollectionError, type KeyCommand, KeyCommands } from './key-commands.js';

const SCAN_COUNT = 1000;

/** The names of the keys of one Redis database that begin with `prefix`. Throws CliError if it refuses to list them. */
export async function* scanDatabase(
  client: Client,
  database: number,
  prefix: string,
  timeoutMs: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const start = Buffer.from(prefix);
  if (isAtomicDatabase(database)) {
    for await (const names of pagesOfAtomicDatabase(client, database, timeoutMs))
      yield* names.filter((name) => start.equals(name.subarray(0, start.length)));
    return;
  }
  const storedPrefix = Buffer.concat([databaseKeyPrefix(database), start]);
  for await (const stored of client.keysBytes({ timeoutMs, prefix: storedPrefix })) {
    const found = databaseOfKey(stored);
    if (found.database === database) yield found.key;
  }
}

async function* pagesOfAtomicDatabase(
  client: Client,
  database: number,
  timeoutMs: number,
): AsyncGenerator<readonly Uint8Array[], void, undefined> {
  const commands = new KeyCommands(client, timeoutMs, { database });
  let cursor = '0';
  do {
    const scan: KeyCommand = ['scan', cursor, 'count', SCAN_COUNT];
    const [reply] = await commands.runInDatabase([scan], false).catch((error: unknown) => {
      if (!(error instanceof CollectionError)) throw error;
      throw new CliError('database-unreadable', ExitCode.failed, `database ${database}: ${error.message}`, error);
    });
    const [next, names] = reply as [Uint8Array, Uint8Array[]];
    cursor = byteText(next);
    yield names;
  } while (cursor !== '0');
}
