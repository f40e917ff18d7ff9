import type { Client } from '@memdb/client';
import { type Command, Option } from 'commander';
import { requireManifest } from '../../backup/backup-manifest.js';
import { INDEX_BYTES_MAX, type RestoreResult, restoreBackup } from '../../backup/restore-backup.js';
import type { ExistingKeysPolicy } from '../../backup/restore-counters.js';
import { describeSalvageLosses, describeTorn } from '../../backup/salvaged-text.js';
import { Omissions } from '../../migrate/omissions.js';
import { readSizeLimits } from '../../migrate/target/size-limits.js';
import { ExitCode } from '../../terminal/cli-error.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';

interface RestoreOptions extends DataOptions {
  readonly from: string;
  readonly merge?: true;
  readonly overwrite?: true;
  readonly dryRun?: true;
}

/** Request timeout of a restore. It is longer than the client's default, because bulk writes wait for the disks. */
const TIMEOUT_MS = 10_000;

/** `memdb restore --from DIR`: restores the newest version of every key, with ordinary writes. */
export function registerRestore(program: Command, context: CliContext): void {
  const command = program
    .command('restore')
    .description('write what a backup holds into a cluster of any size; an empty one by default')
    .requiredOption('--from <dir>', 'the directory that `memdb backup` wrote')
    .option('--merge', 'keys that exist stay as they are; also to go on after an interruption')
    .addOption(
      new Option('--overwrite', 'the values of the backup replace those of keys that exist').conflicts('merge'),
    )
    .option('--dry-run', 'only count, without a cluster');
  addDataOptions(command, { timeout: '10s' }).action(async (options: RestoreOptions) => {
    const { io, report } = context;
    const { from: directory } = options;
    const disk = io.openDirectory(directory);
    const manifest = requireManifest(disk, directory);
    const { salvaged } = manifest;
    if (salvaged !== undefined) report.note(describeSalvageLosses(salvaged).join('\n'));
    const showProgress = makeProgressPrinter(context);
    const existing: ExistingKeysPolicy = options.overwrite ? 'overwrite' : options.merge ? 'merge' : 'refuse';
    const dryRun = options.dryRun === true;
    const resumeWith = existing === 'overwrite' ? 'the same command' : '--merge';
    const omissions = new Omissions((text) => report.note(`memdb: ${text}`));
    const restore = async (client: Client | undefined): Promise<void> => {
      const timeoutMs = options.timeout ?? TIMEOUT_MS;
      const limits = client && (await readSizeLimits(client, timeoutMs));
      if (!dryRun) context.partlyDone = `some keys may be restored already; go on with ${resumeWith}`;
      const result = await restoreBackup({
        client,
        disk,
        directory,
        manifest,
        existing,
        indexBytesMax: INDEX_BYTES_MAX,
        nowMs: () => io.nowMs(),
        timeoutMs,
        limits,
        onOmitted: omissions.onOmitted,
        onProgress: (restored) => showProgress(`${restored} keys`),
        onTorn: (key) => {
          report.note(`memdb: ${describeTorn(key)}`);
          context.exitCode = ExitCode.failed;
        },
      });
      report.result(
        { directory, dryRun, begun: manifest.begun, ...result },
        restoreResultText(directory, dryRun, result, omissions.clauses),
      );
    };
    context.mayWrite = !dryRun;
    await (dryRun ? restore(undefined) : withClient(context, options, restore));
  });
}

function restoreResultText(
  directory: string,
  dryRun: boolean,
  result: RestoreResult,
  omitted: readonly string[],
): string {
  const { keys, written, kept, deleted, expired, torn, counters, countersWritten, countersKept } = result;
  const left = [
    ...(deleted === 0 ? [] : [`${deleted} deleted keys stay deleted`]),
    ...(expired === 0 ? [] : [`${expired} values have expired`]),
    ...(torn === 0 ? [] : [`collections left out because they lack a page: ${torn}`]),
    ...(kept === 0 ? [] : [`${kept} keys existed and stay as they are`]),
    ...result.databasesKept.map(
      (number) => `atomic database ${number} has keys and stays as it is, without those of the backup`,
    ),
    ...(countersKept === 0 ? [] : [`${countersKept} counters had a value and stay as they are`]),
    ...omitted,
  ];
  const rest = left.length === 0 ? '' : `; ${left.join('; ')}`;
  const counted = dryRun ? counters : countersWritten;
  const what = `${dryRun ? keys : written} keys${counters === 0 ? '' : ` and ${counted} counters`}`;
  return dryRun ? `${directory}: ${what} would be restored${rest}\n` : `${what} restored${rest}\n`;
}
