import type { Client } from '@memdb/client';
import { describeSpace, type SpaceFacts } from '@memdb/client/tools';
import { type Command, Option } from 'commander';
import { countWithNoun } from '../../migrate/omissions.js';
import { contentsText } from '../../migrate/space-extras.js';
import { quoteText } from '../../model/control-characters.js';
import { ExitCode } from '../../terminal/cli-error.js';
import { formatBytesCompact } from '../../terminal/text-table.js';
import { asText } from '../../terminal/value-text.js';
import { addDataOptions, callOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { type CliContext, confirm } from '../context/cli-context.js';
import { addMainStoreOptions, parseSpace } from './database-option.js';
import { limitOption } from './report-text.js';
import { parseTtl } from './single-key.js';
import { addQueryOptions, indexesText, printQuery, type QueryOptions } from './space-indexes.js';

interface ListOptions extends DataOptions {
  readonly prefix?: string;
  readonly limit?: number;
}

interface ExpireOptions extends DataOptions {
  readonly ttl?: number;
  readonly never?: true;
}

/** `memdb space list|size|indexes|query|expire|drop`. The commands for keys reach those of a space with `--space`. */
export function registerSpaceCommand(program: Command, context: CliContext): void {
  const { report } = context;
  const space = program
    .command('space')
    .description(
      'list spaces, or size, query, expire or drop one; get, set, delete and keys reach its keys with --space',
    );
  const subcommand = (name: string, description: string): Command =>
    addDataOptions(addMainStoreOptions(space.command(name).description(description), 'spaces'));
  const onOne = (name: string, description: string): Command =>
    subcommand(name, `${description}; exits with 3 if it is absent`).argument('<name>', 'the space', parseSpace);
  const reportAbsent = (name: string): void => {
    context.exitCode = ExitCode.notFound;
    if (!report.json) report.note(`memdb: there is no space ${quoteText(name)}`);
    report.result({ space: name, found: false }, '');
  };

  subcommand('list', 'print the names of spaces in order, one a line; this builds an index')
    .option('--prefix <text>', 'only those that begin so')
    .addOption(limitOption('stop after so many'))
    .action((options: ListOptions) => withClient(context, options, (client) => list(client, options, context)));

  const withSpace = (name: string, options: DataOptions, work: (facts: SpaceFacts, client: Client) => unknown) =>
    withClient(context, options, async (client) => {
      const facts = await describeSpace(client, Buffer.from(name), callOptions(options));
      await (facts === undefined ? reportAbsent(name) : work(facts, client));
    });

  onOne('size', 'print the keys, jobs, receipts, indexes, bytes and expiry of a space').action(
    (name: string, options: DataOptions) =>
      withSpace(name, options, (facts) => {
        const expiry = facts.expiresAt === null ? '' : `, expires ${facts.expiresAt}`;
        report.result(
          { space: name, found: true, ...facts, indexes: facts.indexes.length },
          `${sizeText(facts)}${expiry}\n`,
        );
      }),
  );

  onOne('indexes', 'print the indexes of a space, with their size and how far they are built').action(
    (name: string, options: DataOptions) =>
      withSpace(name, options, ({ indexes }) =>
        report.result({ space: name, found: true, indexes }, indexesText(indexes)),
      ),
  );

  addQueryOptions(onOne('query', 'print the key and the value of each row that an index of a space finds')).action(
    (name: string, values: string[], options: QueryOptions) =>
      withSpace(name, options, ({ indexes }, client) => printQuery(client, name, indexes, values, options, context)),
  );

  const expire: Command = onOne('expire', 'set when a whole space ends')
    .option('--ttl <time>', 'after this time: 500ms, 10s, 5m, 2h, 7d', parseTtl)
    .addOption(new Option('--never', 'remove its expiry').conflicts('ttl'))
    .action((name: string, options: ExpireOptions) => {
      const { ttl: ttlMs, never } = options;
      if (ttlMs === undefined && !never) expire.error('error: give --ttl or --never');
      context.mayWrite = true;
      return withClient(context, options, async (client) => {
        const [handle, call] = [client.space(name), callOptions(options)];
        if (!(await (ttlMs === undefined ? handle.persist(call) : handle.expire({ ...call, ttlMs }))))
          return reportAbsent(name);
        report.result({ space: name, found: true, ttlMs }, never ? 'it does not expire\n' : 'it expires\n');
      });
    });

  onOne('drop', 'delete a space with all its keys and jobs in one step, after a confirmation')
    .option('--yes', 'do not ask')
    .action((name: string, options: DataOptions & { readonly yes?: true }) =>
      withSpace(name, options, async (facts, client) => {
        await confirm(`Drop the space ${quoteText(name)}, with ${sizeText(facts)}?`, options.yes === true, context);
        context.mayWrite = true;
        if (!(await client.space(name).drop(callOptions(options)))) return reportAbsent(name);
        report.result({ space: name, found: true, dropped: true }, 'dropped\n');
      }),
    );
}

function sizeText({ keys, bytes, jobs, receipts, indexes }: SpaceFacts): string {
  const extras = contentsText({ jobs, receipts, indexes: indexes.length });
  return [countWithNoun(keys, 'key'), extras, formatBytesCompact(bytes)].filter(Boolean).join(', ');
}

async function list(client: Client, options: ListOptions, { report, io }: CliContext): Promise<void> {
  const { prefix, limit = Number.POSITIVE_INFINITY } = options;
  let [count, complete] = [0, true];
  report.beginList('spaces');
  for await (const name of client.spacesBytes({ prefix, ...callOptions(options) })) {
    complete = count < limit;
    if (!complete) break;
    report.listItem(asText(name) ?? { spaceBase64: Buffer.from(name).toString('base64') }, Buffer.from([...name, 10]));
    count++;
    await io.outputDrained();
  }
  report.endList({ count, complete });
}
