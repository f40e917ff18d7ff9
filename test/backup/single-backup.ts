import type { BackupManifest } from '../../src/backup/backup-manifest.js';
import type { LocalBackup } from '../../src/backup/local-backup.js';
import { type RestoreOptions, type RestoreResult, restoreBackup } from '../../src/backup/restore/restore-backup.js';
import { Spool } from '../../src/backup/spool.js';
import { verifyFiles } from '../../src/backup/verify-backup.js';
import type { Disk } from '../../src/ports/disk.js';
import { memoryScratchFile } from '../harness/support/memory-store.js';

export interface SingleRestore extends Omit<RestoreOptions, 'pause' | 'onWarning'> {
  readonly disk: Disk;
  readonly manifest: BackupManifest;
}

export function localBackupOf(disk: Disk, manifest: BackupManifest): LocalBackup {
  return { disk, directory: 'B', manifest: verifyFiles(disk, manifest), spool: new Spool(memoryScratchFile) };
}

/** Restores the single backup of a directory into a cluster that evicts nothing. */
export function restoreSingle({ disk, manifest, ...options }: SingleRestore): Promise<RestoreResult> {
  return restoreBackup(
    { manifest, open: (work) => work(localBackupOf(disk, manifest)) },
    { ...options, pause: async () => {}, onWarning: () => {} },
  );
}
