import type { Command } from 'commander';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';
import { type ImportResult, importEntries } from '../exchange/import-entries.js';
import { intoDatabase } from '../exchange/into-database.js';
import { readFile } from '../exchange/read-file.js';
import { databaseOption } from './database-option.js';

interface ImportOptions extends DataOptions {
  readonly from?: string;
  readonly database?: number;
  readonly ifAbsent?: true;
  readonly skipOtherTypes?: true;
  readonly encoding?: string;
}

/** Request timeout of an import. It is longer than the client's default, because bulk writes wait for the disks. */
const TIMEOUT_MS = 10_000;
/** Maximum number of rejected entries that an import lists individually; further ones are only counted. */
const REFUSALS_LISTED_MAX = 100;

/** `memdb import FILE`, `memdb import -`, `memdb import --from redis://HOST`. */
export function registerImport(program: Command, context: CliContext): void {
  const command = program
    .command('import')
    .description('store the keys of a file (JSON Lines or CSV), or of a running Redis or Valkey')
    .argument('[file]', 'JSON Lines as `memdb export` writes them, or CSV with a header; - reads standard input')
    .option(
      '--from <url>',
      'read a running server instead: redis://HOST:6379; its password may be given in REDISCLI_AUTH',
    )
    .addOption(
      databaseOption('store the keys in this Redis database; 16 to 255 are atomic (default: that of the source)'),
    )
    .option('--if-absent', 'keys and counters that have a value stay as they are')
    .option('--skip-other-types', 'do not exit with 1 because of the types of Redis modules')
    .option('--encoding <name>', 'of a file that is not UTF-8, such as windows-1252');
  addDataOptions(command).action(async (file: string | undefined, options: ImportOptions) => {
    if ((file === undefined) === (options.from === undefined)) {
      throw new CliError('usage', ExitCode.usage, 'give either a file (- for standard input) or --from redis://HOST');
    }
    const { io, report } = context;
    const others = new Map<string, number>();
    const refused: { place: string; reason: string }[] = [];
    let refusals = 0;
    const onRefused = (place: string, reason: string): void => {
      if (++refusals > REFUSALS_LISTED_MAX) return;
      refused.push({ place, reason });
      if (!report.json) report.note(`memdb: ${place}: ${reason}`);
    };
    const path = file ?? '-';
    const nowMs = (): number => io.nowMs();
    const timeoutMs = options.timeout ?? TIMEOUT_MS;
    const { database } = options;
    let consumerGroups = 0;
    const source =
      options.from === undefined
        ? readFile(io.readChunks(path), { path, encoding: options.encoding, nowMs })
        : (await import('../exchange/redis-source.js')).readRedis({
            url: options.from,
            password: io.environment.REDISCLI_AUTH,
            timeoutMs,
            nowMs,
            pause: (milliseconds) => io.pause(milliseconds),
            database,
            onConsumerGroups: (count) => {
              consumerGroups += count;
            },
            onOtherType: (type) => others.set(type, (others.get(type) ?? 0) + 1),
            onNote: (text) => report.note(`memdb: ${text}`),
          });
    const showProgress = makeProgressPrinter(context);
    context.mayWrite = true;
    await withClient(context, options, async (client) => {
      context.partlyDone = 'some keys may be stored already, and the same import can be repeated';
      const result = await importEntries({
        client,
        source: file === undefined || database === undefined ? source : intoDatabase(source, database),
        keepsExisting: options.ifAbsent === true,
        timeoutMs,
        nowMs,
        onProgress: (stored) => showProgress(`${stored} so far`),
        onRefused,
      });
      const otherTypes = Object.fromEntries(others);
      const document = {
        ...result,
        refused: refusals,
        refusals: refused,
        otherTypes,
        ...(consumerGroups > 0 && { consumerGroups }),
      };
      report.result(document, importResultText(result, refusals, others, consumerGroups));
      const isWhole = refusals === 0 && (others.size === 0 || options.skipOtherTypes === true);
      if (!isWhole) context.exitCode = ExitCode.failed;
    });
  });
}

function importResultText(
  { keys, counters, kept, expired }: ImportResult,
  refused: number,
  others: ReadonlyMap<string, number>,
  consumerGroups: number,
): string {
  const types = [...others].map(([type, count]) => `${count} of type ${type}`).join(', ');
  const rest = [
    ...(kept === 0 ? [] : [`${kept} existed and ${kept === 1 ? 'stays as it is' : 'stay as they are'}`]),
    ...(expired === 0 ? [] : [`${expired} had expired`]),
    ...(refused === 0 ? [] : [`${refused} refused`]),
    ...(types === '' ? [] : [`not read, since MemDB has no such type: ${types}`]),
    ...(consumerGroups === 0
      ? []
      : [`${countWithNoun(consumerGroups, 'consumer group')} left out, since MemDB has none`]),
  ];
  const stored =
    counters === 0
      ? countWithNoun(keys, 'key')
      : `${countWithNoun(keys, 'key')} and ${countWithNoun(counters, 'counter')}`;
  return `${[`${stored} stored`, ...rest].join('; ')}\n`;
}

function countWithNoun(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
