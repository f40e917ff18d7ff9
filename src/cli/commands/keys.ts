import { type Command, InvalidArgumentError } from 'commander';
import { asText } from '../../terminal/value-text.js';
import { addDataOptions, callOptions, type DataOptions, withClient } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';
import { atomicDatabaseOfRoot } from '../exchange/key-address.js';
import { scanDatabase } from '../exchange/scan-database.js';
import { databaseOption } from './database-option.js';

interface KeysOptions extends DataOptions {
  readonly prefix?: string;
  readonly database?: number;
  readonly limit?: number;
}

/** After printing this many keys, the command waits for standard output to drain. */
const LINES_BETWEEN_DRAINS = 1000;
const TIMEOUT_MS = 2000;

/** `memdb keys`: streams the keys, one per line, in no particular order. */
export function registerKeysCommand(program: Command, context: CliContext): void {
  const command = program
    .command('keys')
    .description('print the keys, one a line, in no particular order')
    .option('--prefix <text>', 'only keys that begin so')
    .addOption(databaseOption('only the keys of this Redis database'))
    .option('--limit <n>', 'stop after so many', parseLimit);
  addDataOptions(command).action(async (options: KeysOptions) => {
    await withClient(context, options, async (client) => {
      const { prefix, database, limit = Number.POSITIVE_INFINITY } = options;
      const scan =
        database === undefined
          ? client.keysBytes({ ...(prefix !== undefined && { prefix }), ...callOptions(options) })
          : scanDatabase(client, database, prefix ?? '', options.timeout ?? TIMEOUT_MS);
      const { report, io } = context;
      report.beginList('keys');
      let count = 0;
      let complete = true;
      for await (const key of scan) {
        const atomic = database === undefined ? atomicDatabaseOfRoot(key) : undefined;
        if (atomic !== undefined) {
          report.note(`memdb: atomic database ${atomic} is left out; list its keys with --database ${atomic}`);
          continue;
        }
        if (count === limit) {
          complete = false;
          break;
        }
        report.listItem(asText(key) ?? { keyBase64: Buffer.from(key).toString('base64') }, Buffer.from([...key, 10]));
        if (++count % LINES_BETWEEN_DRAINS === 0) await io.outputDrained();
      }
      report.endList({ count, complete });
    });
  });
}

function parseLimit(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('Give a whole number, such as 100.');
  return Number(text);
}
