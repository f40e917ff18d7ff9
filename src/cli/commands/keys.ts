import { describeKeys } from '@memdb/client/tools';
import { type Command, Option } from 'commander';
import { withRetries } from '../../migrate/target/attempt.js';
import { atomicDatabasesInUse } from '../../migrate/target/databases-in-use.js';
import { knownApplications } from '../../migrate/target/known-applications.js';
import { pagesOfDatabase } from '../../migrate/target/scan-database.js';
import { databaseFlags, databaseName } from '../../model/database-names.js';
import { isDatabaseKey } from '../../model/root-keys.js';
import { formatBytesCompact } from '../../terminal/text-table.js';
import { asText } from '../../terminal/value-text.js';
import { addDataOptions, callOptions, withClient } from '../cluster/connection.js';
import { noteKeysElsewhere } from '../cluster/other-places.js';
import { Place, type PlaceOptions } from '../cluster/place.js';
import type { CliContext } from '../context/cli-context.js';
import { addKeyspaceOptions } from './database-option.js';
import { keyText, limitOption } from './report-text.js';

interface KeysOptions extends PlaceOptions {
  readonly prefix?: string;
  readonly limit?: number;
  readonly long?: boolean;
  readonly sorted?: boolean;
  readonly start?: string;
  readonly end?: string;
  readonly reverse?: boolean;
  readonly delimiter?: string;
}

/** After printing this many keys, the command waits for standard output to drain. */
const LINES_BETWEEN_DRAINS = 1000;
const TIMEOUT_MS = 2000;

/** `memdb keys`: streams the keys, one per line. */
export function registerKeysCommand(program: Command, context: CliContext): void {
  const command = program
    .command('keys')
    .description('print the keys, one a line, in no particular order unless --sorted')
    .option('--prefix <text>', 'only keys that begin so')
    .option(
      '--long',
      'also their type, size, elements and expiry; of the main store, unless --database names a database',
    )
    .option(
      '--sorted',
      'in the order of their bytes, which builds an index; of the main store, unless --database names a database',
    )
    .addOption(sortedOption('--start <key>', 'from this key on'))
    .addOption(sortedOption('--end <key>', 'only below this key'))
    .addOption(sortedOption('--reverse', 'the highest key first'))
    .addOption(
      sortedOption('--delimiter <text>', 'one folder for the keys that have this behind the prefix').conflicts('long'),
    )
    .addOption(limitOption('stop after so many'));
  addDataOptions(addKeyspaceOptions(command)).action(async (options: KeysOptions) => {
    await withClient(context, options, async (client) => {
      const place = await Place.of(client, options.database, options.space);
      if (options.long === true) return listWithFacts(place, options, context);
      const { prefix, limit = Number.POSITIVE_INFINITY } = options;
      const isOfAll = (options.database ?? options.space) === undefined && place.range.isAll && options.sorted !== true;
      const database = isOfAll ? undefined : place.database;
      const owners = isOfAll ? (await knownApplications(client)).all : undefined;
      const scan =
        database === undefined
          ? client.keysBytes({ ...(prefix !== undefined && { prefix }), ...callOptions(options) })
          : flattened(pagesOf(place, options));
      const { report, io } = context;
      report.beginList('keys');
      let count = 0;
      let complete = true;
      for await (const key of scan) {
        if (isOfAll && isDatabaseKey(key)) continue;
        if (count === limit) {
          complete = false;
          break;
        }
        report.listItem(asText(key) ?? { keyBase64: Buffer.from(key).toString('base64') }, Buffer.from([...key, 10]));
        if (++count % LINES_BETWEEN_DRAINS === 0) await io.outputDrained();
      }
      for (const atomic of isOfAll && !prefix ? await atomicDatabasesInUse(client, options.timeout ?? TIMEOUT_MS) : [])
        report.note(
          `memdb: atomic database ${databaseName(owners, atomic)} is left out; list its keys with ${databaseFlags(owners, atomic)}`,
        );
      await endList(context, place, options, count, complete);
    });
  });
}

/** A list of the whole main store could be taken for all that the application has. */
async function endList(
  context: CliContext,
  place: Place,
  { prefix }: KeysOptions,
  count: number,
  complete: boolean,
): Promise<void> {
  const mayMislead = (count === 0 && complete) || (place.isMainStore && !prefix);
  context.report.endList({ count, complete, ...(mayMislead && (await noteKeysElsewhere(context, place, prefix))) });
}

function sortedOption(flags: string, description: string): Option {
  return new Option(flags, `sorted: ${description}`).implies({ sorted: true });
}

async function* pagesOf(place: Place, options: KeysOptions): AsyncGenerator<readonly Uint8Array[]> {
  const { client, database, space } = place;
  const { prefix = '', start, end, reverse, delimiter, limit, timeout: timeoutMs = TIMEOUT_MS } = options;
  if (options.sorted !== true) return yield* pagesOfDatabase(client, place, prefix, timeoutMs);
  // One key more shows whether the list is complete.
  const terms = { prefix, start, end, reverse, delimiter, limit: limit === undefined ? undefined : limit + 1 };
  const range = (space ? client.space(space) : client.database(database)).rangeBytes({
    snapshot: false,
    ...terms,
    values: false,
    timeoutMs,
  });
  const nextPage = () => withRetries(() => range.nextPage());
  for (let page = await nextPage(); page !== undefined; page = await nextPage())
    if (page.rows.length !== 0) yield page.rows.map(({ key }) => key);
}

async function* flattened<Item>(pages: AsyncIterable<readonly Item[]>): AsyncGenerator<Item> {
  for await (const page of pages) yield* page;
}

async function listWithFacts(place: Place, options: KeysOptions, context: CliContext): Promise<void> {
  const { report, io } = context;
  const { limit = Number.POSITIVE_INFINITY, timeout = TIMEOUT_MS } = options;
  const { client } = place;
  report.beginList('keys');
  let count = 0;
  let complete = true;
  for await (const names of pagesOf(place, options)) {
    complete = names.length <= limit - count;
    for (const facts of await describeKeys(client, place, names.slice(0, limit - count), { timeoutMs: timeout })) {
      const { type, bytes, elements = '-', expiresAt } = facts;
      const size = `${formatBytesCompact(bytes).padStart(7)}  ${`${elements}`.padStart(8)}`;
      report.listItem(
        facts,
        `${type.padEnd(6)}  ${size}  ${(expiresAt ?? '-').padEnd(24)}  ${keyText(facts, Number.POSITIVE_INFINITY)}\n`,
      );
      count++;
    }
    if (!complete) break;
    await io.outputDrained();
  }
  await endList(context, place, options, count, complete);
}
