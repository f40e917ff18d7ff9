import { type Command, Option } from 'commander';
import { keysWithSpaces } from '../../backup/backup-manifest.js';
import { encryptionTo } from '../../backup/history/age.js';
import type { Retention } from '../../backup/history/prune.js';
import { type BackUpResult, backUp } from '../../backup/take/back-up.js';
import { describeDatabase } from '../../model/database-names.js';
import { openEncryptedScratchFile } from '../../platform/disk/encrypted-scratch-file.js';
import { ExitCode } from '../../terminal/cli-error.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { showBytes } from '../../terminal/text-table.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';
import {
  byteProgress,
  collect,
  instanceMetadataOption,
  newRunName,
  openTarget,
  parseRetention,
  type TargetOptions,
  whileLocked,
} from './backup-target.js';

interface BackupOptions extends DataOptions, TargetOptions {
  readonly to: string;
  readonly keep?: Retention;
  readonly encryptTo?: readonly string[];
  readonly unencrypted?: true;
  readonly full?: true;
}

/** Default request timeout of a backup. It is long because a node may have to wait for its disk before answering. */
const TIMEOUT_MS = 10_000;

/** `memdb backup --to TARGET`: copies the logs of all nodes while they serve. */
export function registerBackup(program: Command, context: CliContext): void {
  const command = program
    .command('backup')
    .description('add a restore point to a directory or to S3; it stores only what has changed since the one before')
    .requiredOption('--to <target>', 'a directory, which is made when there is none, or s3://BUCKET/PREFIX')
    .option('--keep <amount>', 'keep so many restore points, or those of a time such as 14d', parseRetention)
    .option('--encrypt-to <recipient>', 'encrypt to this recipient of age (age1…); may be repeated', collect)
    .addOption(
      new Option('--unencrypted', 'begin plain backups although the nodes encrypt their disks').conflicts('encryptTo'),
    )
    .option('--full', 'take a restore point that shares nothing with earlier ones')
    .addOption(instanceMetadataOption());
  addDataOptions(command, { timeout: '10s' }).action(async (options: BackupOptions) => {
    const { io, report } = context;
    const encryption = options.encryptTo && (await encryptionTo(options.encryptTo));
    const target = await openTarget(options.to, options, context);
    const warnings: string[] = [];
    const onWarning = (text: string): void => {
      warnings.push(text);
      report.note(`memdb: warning: ${text}`);
    };
    await withClient(context, options, async (client) => {
      const result = await whileLocked(target, context, (isAlone) =>
        backUp({
          ...{ client, target, encryption, isAlone, onWarning },
          keep: options.keep,
          isFull: options.full,
          guardsEncryptedDisks: !options.unencrypted,
          run: newRunName(),
          nowMs: () => io.nowMs(),
          pause: (milliseconds) => io.pause(milliseconds),
          timeoutMs: options.timeout ?? TIMEOUT_MS,
          openSpool: openEncryptedScratchFile,
          onRead: byteProgress(context, 'counting the keys of the backup before: read'),
          onProgress: byteProgress(context, 'copied'),
        }),
      );
      for (const { node, error } of result.missing)
        report.note(`memdb: node ${node} is not in it (a majority of the replicas of each key is): ${error.message}`);
      for (const database of result.manifest.unfinished ?? []) {
        onWarning(
          `this backup lacks ${describeDatabase(result.manifest.applications, database)}, because a restore has not finished it. If that restore was interrupted, go on with \`memdb restore --merge --at ID\`, or empty the database with FLUSHDB. Then back up again`,
        );
        context.exitCode = ExitCode.failed;
      }
      if (result.pruneFailure !== undefined) {
        onWarning(`the backup is complete, but pruning has failed: ${result.pruneFailure}`);
        context.exitCode = ExitCode.failed;
      }
      report.result(backupResultJson(target.name, result, warnings), backupResultText(target.name, result, options));
    });
  });
}

function backupResultJson(directory: string, result: BackUpResult, warnings: readonly string[]): JsonValue {
  const { manifest, missing, incremental, segments, bytes, freshBytes, pruned } = result;
  return {
    ...{ directory, incremental, segments, bytes, freshBytes, warnings },
    restorePoint: manifest.id,
    begun: manifest.begun,
    completed: manifest.completed,
    keys: keysWithSpaces(manifest) ?? null,
    mainStores: manifest.mainStores ?? null,
    unfinished: manifest.unfinished ?? [],
    applications: manifest.applications ?? [],
    pruned: pruned?.removed ?? [],
    nodes: manifest.nodes.map(({ node, number, lastLsn, segments }) => ({
      number,
      id: node,
      lastLsn,
      segments: segments.length,
    })),
    missing: missing.map(({ node, error }) => ({ node, message: error.message })),
  };
}

function backupResultText(directory: string, result: BackUpResult, { keep }: BackupOptions): string {
  const { manifest, incremental, segments, bytes, freshBytes, pruned } = result;
  const nodes = manifest.nodes.map(({ number }) => number).join(', ');
  const fresh = incremental ? `; ${showBytes(freshBytes)} of it new since the backup before` : '';
  const others = keep === undefined ? 'without --keep none is removed' : `${pruned?.removed.length} pruned`;
  return `${directory}: ${showBytes(bytes)} in ${segments} segments of the nodes ${nodes}${fresh}
This is restore point ${manifest.id}${pruned === undefined ? '' : `; ${pruned.left} kept, and ${others}`}.
`;
}
