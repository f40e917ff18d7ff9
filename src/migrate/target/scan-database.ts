import type { Client } from '@memdb/client';
import { CommandError, type KeyHolder, type KeyPage, type PageOptions, readKeyPage } from '@memdb/client/tools';
import { describeDatabase } from '../../model/database-names.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { addressIn, type KeyAddress, placeOf } from '../key-address.js';
import type { Selection } from '../selection.js';
import { withRetries } from './attempt.js';
import { knownApplications } from './known-applications.js';

/** The names of the keys of one Redis database that begin with `prefix`. Throws CliError if it refuses to list them. */
export async function* scanDatabase(
  client: Client,
  database: number,
  prefix: string,
  timeoutMs: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const names of pagesOfDatabase(client, database, prefix, timeoutMs)) yield* names;
}

/** The keys that the cluster has in the chosen databases, with the chosen prefix. */
export async function* scanSelection(
  client: Client,
  selection: Selection,
  timeoutMs: number,
  targets: readonly number[] = selection.targets,
): AsyncGenerator<KeyAddress, void, undefined> {
  const { prefix } = selection;
  // A scan of any of these databases visits the keys of all, so one scan serves them together.
  const together = targets.length === 1 ? [] : targets.filter((database) => !isAtomicDatabase(database));
  for await (const key of together.length === 0 ? [] : client.keysBytes({ timeoutMs })) {
    const { database, name } = placeOf({ key });
    if (together.includes(database) && selection.hasName(name)) yield { key };
  }
  for (const database of targets.filter((one) => !together.includes(one)))
    for await (const names of pagesOfDatabase(client, database, `${prefix}`, timeoutMs))
      for (const name of names) if (selection.hasName(name)) yield addressIn(database, name);
}

/** Like `scanDatabase`, a page at a time, and also of a space. */
export async function* pagesOfDatabase(
  client: Client,
  holder: KeyHolder | number,
  prefix: string,
  timeoutMs: number,
): AsyncGenerator<readonly Uint8Array[], void, undefined> {
  for await (const { names } of keyPages(client, holder, prefix, { timeoutMs })) yield names;
}

/** The pages of `pagesOfDatabase`, with what `options` ask for besides the names. */
export async function* keyPages(
  client: Client,
  holder: KeyHolder | number,
  prefix: string,
  options: PageOptions,
): AsyncGenerator<KeyPage, void, undefined> {
  const { database, space }: KeyHolder = typeof holder === 'number' ? { database: holder } : holder;
  const range = { database, space, prefix: Buffer.from(prefix) };
  let cursor: string | undefined;
  do {
    const page = await withRetries(() => readKeyPage(client, range, cursor, options)).catch(async (error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
      const name = describeDatabase((await knownApplications(client)).all, database);
      throw new CliError('database-unreadable', ExitCode.failed, `${name}: ${error.message}`, error);
    });
    yield page;
    cursor = page.cursor;
  } while (cursor !== undefined);
}
