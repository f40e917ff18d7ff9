import type { ScratchFile } from '../../ports/scratch-file.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import { requireSameCluster } from '../backup-manifest.js';
import { topologyOf } from '../cluster-snapshot.js';
import { BackupContents } from '../contents/backup-contents.js';
import type { ReadProgress } from '../contents/backup-logs.js';
import { storedKeysOf } from '../contents/key-counter.js';
import { History } from '../history/history.js';
import { type Pruned, prune, type Retention } from '../history/prune.js';
import type { RestorePoint } from '../history/restore-point.js';
import { withSpool } from '../spool.js';
import { verifyFiles } from '../verify-backup.js';
import { type AddedPoint, addRestorePoint, beginHistory, type RestorePointOptions } from './add-restore-point.js';

export interface BackUpOptions extends RestorePointOptions {
  readonly keep?: Retention | undefined;
  /** Reports progress while the keys of an older release's backup are counted. */
  readonly onRead?: ReadProgress;
  /** Opens the temporary file for that count. */
  readonly openSpool: () => ScratchFile;
}

export interface BackUpResult extends AddedPoint {
  /** Set unless pruning has failed. */
  readonly pruned?: Pruned;
  readonly pruneFailure?: string;
}

/** Adds a restore point to a target, and prunes it. The single backup of a salvage or an older release becomes restore point 1. */
export async function backUp(options: BackUpOptions): Promise<BackUpResult> {
  const { client, target, keep, nowMs, onWarning } = options;
  const found = await History.read(target);
  const newest = await found.newestReadable();
  requireSameCluster(found.header?.cluster ?? newest?.cluster, topologyOf(client).clusterId, target.name);
  checkEncryption(options, newest);
  for (const warning of found.warnings) onWarning(warning);
  const former = newest && (await withKeysCounted(found, newest, options));
  const result = await addRestorePoint(options, await beginHistory(options, found, former));
  const pruning = await prune(target, keep, nowMs(), onWarning).then(
    (pruned) => ({ pruned }),
    (error: unknown) => ({ pruneFailure: messageOf(error) }),
  );
  return { ...result, ...pruning };
}

/** The manifest of an older release has no counts, so the keys of its backup are counted by reading it. */
export async function withKeysCounted(
  { single, target }: History,
  point: RestorePoint,
  { onRead, openSpool }: Pick<BackUpOptions, 'onRead' | 'openSpool'>,
): Promise<RestorePoint> {
  if (point.keys !== undefined || single === undefined || target.disk === undefined) return point;
  const backup = { disk: target.disk, directory: target.name, manifest: verifyFiles(target.disk, single) };
  const options = { nowMs: () => Date.parse(single.begun), progressOf: onRead && (() => onRead) };
  const counts = await withSpool(openSpool, (spool) => new BackupContents({ ...backup, spool }, options).counts);
  return { ...point, keys: storedKeysOf(counts), mainStores: counts.mainStores };
}

function checkEncryption({ target, encryption, onWarning }: BackUpOptions, newest: RestorePoint | undefined): void {
  if (newest === undefined || newest.recipients.length > 0 === (encryption !== undefined)) return;
  if (encryption === undefined) {
    const message = `the backups in ${target.name} are encrypted, and this one would not be. Add --encrypt-to ${newest.recipients.join(',')}, or name another target`;
    throw new CliError('encryption-needed', ExitCode.failed, message);
  }
  onWarning(`the earlier backups in ${target.name} are not encrypted, and stay so until they are pruned`);
}
