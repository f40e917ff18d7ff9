import type { Command } from 'commander';
import { type BackupResult, takeBackup } from '../../backup/take-backup.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { showBytes } from '../../terminal/text-table.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';

interface BackupOptions extends DataOptions {
  readonly to: string;
}

/** Default request timeout of a backup. It is long because a node may have to wait for its disk before answering. */
const TIMEOUT_MS = 10_000;

/** `memdb backup --to DIR`: copies the logs of all nodes while they serve. */
export function registerBackup(program: Command, context: CliContext): void {
  const command = program
    .command('backup')
    .description('copy what the cluster holds into a directory; repeating it with the same directory is incremental')
    .requiredOption('--to <dir>', 'a directory, which is made when there is none');
  addDataOptions(command, { timeout: '10s' }).action(async ({ to: directory, ...options }: BackupOptions) => {
    await withClient(context, options, async (client) => {
      const { io, report } = context;
      const disk = io.openDirectory(directory);
      const showProgress = makeProgressPrinter(context);
      const unsure = disk.lock();
      if (unsure !== undefined) report.note(`memdb: ${unsure}`);
      try {
        const result = await takeBackup({
          client,
          disk,
          directory,
          nowMs: io.nowMs(),
          timeoutMs: options.timeout ?? TIMEOUT_MS,
          onProgress: (done, all) => showProgress(`${showBytes(done)} of ${showBytes(all)}`),
        });
        for (const { node, error } of result.missing) {
          report.note(`memdb: node ${node} is not in it (a majority of the replicas of each key is): ${error.message}`);
        }
        report.result(backupResultJson(directory, result), backupResultText(directory, result));
      } finally {
        disk.unlock();
      }
    });
  });
}

function backupResultJson(directory: string, { manifest, missing, ...sizes }: BackupResult): JsonValue {
  return {
    directory,
    ...sizes,
    begun: manifest.begun,
    nodes: manifest.nodes.map(({ node, number, lastLsn, segments }) => ({
      number,
      id: node,
      lastLsn,
      segments: segments.length,
    })),
    missing: missing.map(({ node, error }) => ({ node, message: error.message })),
  };
}

function backupResultText(
  directory: string,
  { manifest, incremental, segments, bytes, freshBytes }: BackupResult,
): string {
  const nodes = manifest.nodes.map(({ number }) => number).join(', ');
  const fresh = incremental ? `; ${showBytes(freshBytes)} of it new since the backup before` : '';
  return `${directory}: ${showBytes(bytes)} in ${segments} segments of the nodes ${nodes}${fresh}\n`;
}
