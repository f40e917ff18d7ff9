import type { Client } from '@memdb/client';
import { CommandError, readKeyPage } from '@memdb/client/tools';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { withRetries } from './attempt.js';

/** The names of the keys of one Redis database that begin with `prefix`. Throws CliError if it refuses to list them. */
export async function* scanDatabase(
  client: Client,
  database: number,
  prefix: string,
  timeoutMs: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const names of pagesOfDatabase(client, database, prefix, timeoutMs)) yield* names;
}

/** Like `scanDatabase`, a page at a time. */
export async function* pagesOfDatabase(
  client: Client,
  database: number,
  prefix: string,
  timeoutMs: number,
): AsyncGenerator<readonly Uint8Array[], void, undefined> {
  const range = { database, prefix: Buffer.from(prefix) };
  let cursor: string | undefined;
  do {
    const page = await withRetries(() => readKeyPage(client, range, cursor, { timeoutMs })).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
      throw new CliError('database-unreadable', ExitCode.failed, `database ${database}: ${error.message}`, error);
    });
    yield page.names;
    cursor = page.cursor;
  } while (cursor !== undefined);
}
