import type { Command } from 'commander';
import { BackupContents } from '../../backup/contents/backup-contents.js';
import { describeSalvageLosses } from '../../backup/salvaged-text.js';
import { withSpool } from '../../backup/spool.js';
import { type SalvageResult, type SalvageSource, salvageLogs } from '../../backup/take/salvage-logs.js';
import { atomicDatabaseOfRoot } from '../../migrate/key-address.js';
import { type DatabaseOwners, databaseName } from '../../model/database-names.js';
import { systemErrorCode } from '../../platform/disk/disk-error.js';
import { openEncryptedScratchFile } from '../../platform/disk/encrypted-scratch-file.js';
import { extraProcessNumbers, processDirectory } from '../../platform/disk/process-directories.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { DiskError } from '../../ports/disk.js';
import { EncryptedDisk } from '../../storage/encryption/encrypted-disk.js';
import { listStoredFiles } from '../../storage/encryption/stored-files.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonObject } from '../../terminal/json-value.js';
import { shellWord, showBytes } from '../../terminal/text-table.js';
import { bytesField, showValue } from '../../terminal/value-text.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';
import { encryptionKeysOf, type KeyFileOptions, keyFileOption } from './key-file-option.js';

interface SalvageCommandOptions extends KeyFileOptions {
  readonly from: readonly string[];
  readonly to: string;
}

/** `memdb salvage --from DATA_DIR... --to DIR`: backs up the rest of a cluster that lost most nodes for good. */
export function registerSalvage(program: Command, context: CliContext): void {
  program
    .command('salvage')
    .description('save what is left of a cluster whose majority is gone for good, for memdb restore into a new one')
    .requiredOption('--from <dir...>', 'data directories of its nodes, or copies of them; the nodes must not run')
    .requiredOption('--to <dir>', 'an empty directory, which is made when there is none')
    .addOption(keyFileOption())
    .action(async ({ from, to, ...options }: SalvageCommandOptions) => {
      const { io, report } = context;
      const keys = encryptionKeysOf(options, io);
      const parts = from.flatMap((each) =>
        [1, ...extraProcessNumbers(each)].map((process) => processDirectory(each, process)),
      );
      const files = parts.flatMap((directory) => listStoredFiles(io.openDirectory(directory), keys));
      const showProgress = makeProgressPrinter(context);
      const sources: SalvageSource[] = [];
      const disk = io.openDirectory(to);
      disk.lock();
      try {
        for (const directory of new Set(parts)) sources.push(openSource(directory, context));
        const onProgress = (bytes: number): void => showProgress(`${showBytes(bytes)} saved`);
        const random = new SystemRandom();
        const decrypted = sources.map((source) => ({ ...source, disk: new EncryptedDisk(source.disk, keys, random) }));
        const result = salvageLogs({ sources: decrypted, disk, directory: to, nowMs: io.nowMs(), onProgress });
        if (files.some(({ key }) => key !== undefined))
          report.note(`memdb: warning: ${to} is not encrypted; remove it once it is restored`);
        for (const place of result.damage) report.note(`memdb: damaged: ${place}`);
        const backup = { disk, directory: to, manifest: result.manifest };
        const { torn } = await withSpool(
          openEncryptedScratchFile,
          (spool) => new BackupContents({ ...backup, spool }, { nowMs: () => io.nowMs() }),
        );
        for (const key of torn) report.note(`memdb: damaged: ${tornText(key, result.manifest.applications)}`);
        const document = { ...salvageResultJson(to, result), torn: torn.map((key) => bytesField('key', key)) };
        report.result(document, salvageResultText(to, result, torn.length));
      } finally {
        for (const source of sources) source.disk.unlock();
        disk.unlock();
      }
    });
}

function openSource(directory: string, { io }: CliContext): SalvageSource {
  // Locking would create a missing directory.
  if (!io.isDirectory(directory)) {
    throw new CliError('no-data-directory', ExitCode.usage, `there is no directory ${directory}`);
  }
  const disk = io.openDirectory(directory);
  try {
    disk.lock();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    // Disks turn read-only after errors. No node can run on such a disk, so it needs no lock.
    if (systemErrorCode(error.cause) === 'EROFS') return { directory, disk };
    if (error.kind !== 'locked') throw error;
    const message = `a node runs on ${directory}: stop it first, so that nothing is written that is not saved`;
    throw new CliError('disk-locked', ExitCode.failed, message, error);
  }
  return { directory, disk };
}

function salvageResultJson(directory: string, { manifest, bytes, damage }: SalvageResult): JsonObject {
  const { cluster, epoch, nodes, salvaged } = manifest;
  return {
    directory,
    cluster,
    epoch,
    nodes: nodes.map(({ number, node }) => ({ number, id: node })),
    bytes,
    damage,
    ...salvaged,
  };
}

function tornText(key: Uint8Array, owners: DatabaseOwners): string {
  const database = atomicDatabaseOfRoot(key);
  if (database === undefined) return `the collection ${showValue(key)} has lost a page`;
  return `atomic database ${databaseName(owners, database)} has lost a page, or was being restored`;
}

function salvageResultText(directory: string, { manifest, bytes }: SalvageResult, torn: number): string {
  const { nodes, salvaged } = manifest;
  const lines = [`${directory}: ${showBytes(bytes)} of node ${nodes.map(({ number }) => number).join(', ')} saved`];
  if (salvaged !== undefined) lines.push(...describeSalvageLosses(salvaged));
  if (torn > 0) lines.push(`Collections that have lost a page, and that a restore leaves out: ${torn}`);
  lines.push(
    `Start a new cluster with empty data directories, and fill it: memdb restore --from ${shellWord(directory)}`,
  );
  return `${lines.join('\n')}\n`;
}
