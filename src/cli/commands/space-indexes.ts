import type { Client } from '@memdb/client';
import { countIndexRows, type IndexFacts, type IndexQuery, readIndexPage } from '@memdb/client/tools';
import { type Command, Option } from 'commander';
import { isScalar } from '../../collections/spaces/json-members.js';
import { quoteText } from '../../model/control-characters.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { formatBytesCompact, textTable } from '../../terminal/text-table.js';
import { bytesField } from '../../terminal/value-text.js';
import { callOptions, type DataOptions } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';
import { limitOption } from './report-text.js';

/** `memdb space indexes` and `memdb space query`. */

export interface QueryOptions extends DataOptions {
  readonly prefix: string;
  readonly by: string;
  readonly start?: string;
  readonly end?: string;
  readonly reverse?: true;
  readonly limit?: number;
  readonly cursor?: string;
  readonly count?: true;
}

export function indexesText(indexes: readonly IndexFacts[]): string {
  const cellsOf = ({ prefix, fields, unique, entries, bytes, keysDone, keysLeft }: IndexFacts): string[] => [
    keysLeft === 0 ? 'complete' : `${Math.floor((100 * keysDone) / (keysDone + keysLeft))}%`,
    ...[`${entries}`, formatBytesCompact(bytes), unique ? 'yes' : 'no', quoteText(prefix), quoteText(fields.join())],
  ];
  return textTable([['BUILT', 'ENTRIES', 'SIZE', 'UNIQUE', 'PREFIX', 'BY'], ...indexes.map(cellsOf)]);
}

export function addQueryOptions(command: Command): Command {
  return command
    .argument('[values...]', 'those of the first fields. 7, true and null are JSON, so write \'"7"\' for that text')
    .requiredOption('--prefix <text>', "how the keys of the index's table begin")
    .requiredOption('--by <fields>', 'the fields of the index, with commas between them')
    .option('--start <value>', 'of the next field: from this value on')
    .option('--end <value>', 'of the next field: below this value')
    .option('--reverse', 'in descending order')
    .addOption(limitOption('stop after so many, and print a cursor'))
    .option('--cursor <text>', 'go on where the same query has stopped')
    .addOption(new Option('--count', 'print only the number of rows').conflicts(['reverse', 'limit', 'cursor']));
}

const jsonOf = (word: string): string => (word !== '' && isScalar(word) ? word : JSON.stringify(word));

export async function printQuery(
  client: Client,
  name: string,
  indexes: readonly IndexFacts[],
  values: readonly string[],
  options: QueryOptions,
  { report, io }: CliContext,
): Promise<void> {
  const { prefix, by, reverse, limit = Number.POSITIVE_INFINITY } = options;
  const isMeant = (fields: readonly string[]): boolean => [by, by.replaceAll(/\s*,\s*/g, ',')].includes(fields.join());
  // A table may have a unique index beside another on the same fields.
  const [index] = indexes
    .filter((one) => one.prefix === prefix && isMeant(one.fields))
    .sort((one, other) => one.keysLeft - other.keysLeft);
  if (index === undefined) {
    const message = `the space has no index with the prefix ${quoteText(prefix)} by ${quoteText(by)}; memdb space indexes lists those that it has`;
    throw new CliError('no-such-index', ExitCode.notFound, message);
  }
  const [start, end] = [options.start, options.end].map((bound) => (bound === undefined ? undefined : jsonOf(bound)));
  const query: IndexQuery = { index, values: values.map(jsonOf), start, end };
  const [space, call] = [Buffer.from(name), callOptions(options)];
  if (options.count) {
    const count = await countIndexRows(client, space, query, call);
    return report.result({ count }, `${count}\n`);
  }
  let [count, cursor, complete] = [0, options.cursor, false];
  report.beginList('rows');
  while (!complete && count < limit) {
    const page = await readIndexPage(client, space, query, { ...call, reverse, cursor, limit: limit - count });
    for (const { key, value } of page.rows) {
      // JSON has a line break only where a blank would do.
      const line = Buffer.concat([
        key,
        Buffer.from(' '),
        value.map((byte) => (byte === 10 || byte === 13 ? 32 : byte)),
        Buffer.from('\n'),
      ]);
      report.listItem({ ...bytesField('key', key), ...bytesField('value', value) }, line);
    }
    [count, cursor, complete] = [count + page.rows.length, page.cursor, page.cursor === undefined];
    await io.outputDrained();
  }
  report.endList({ count, complete, cursor: cursor ?? null });
  if (cursor !== undefined && !report.json) report.note(`memdb: for the next rows, add --cursor ${cursor}`);
}
