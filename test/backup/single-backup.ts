import {
  BACKUP_FORMAT,
  type BackupManifest,
  type BackupNode,
  nodeDirectory,
  segmentChecksum,
  segmentFile,
  writeManifest,
} from '../../src/backup/backup-manifest.js';
import {
  type MissingNode,
  readChunks,
  type SnapshotOptions,
  withClusterSnapshot,
} from '../../src/backup/cluster-snapshot.js';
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

/** Writes a single backup, the kind that a salvage and the releases up to 0.8.0 write. */
export function takeSingleBackup({
  disk,
  ...options
}: SnapshotOptions & { readonly disk: Disk }): Promise<{ manifest: BackupManifest; missing: readonly MissingNode[] }> {
  return withClusterSnapshot(options, async ({ topology, snapshots, missing, keys, unfinished, applications }) => {
    const nodes: BackupNode[] = [];
    for (const snapshot of snapshots) {
      const { node, number, lastLsn } = snapshot;
      disk.makeDirectory(nodeDirectory(node));
      const segments = [];
      for (const wanted of snapshot.segments) {
        const { id, generation, bytes, capacity } = wanted;
        const [file, content] = [segmentFile(node, id, generation), new Uint8Array(capacity)];
        await readChunks(snapshot, wanted, 0, (chunk, offset) => content.set(chunk, offset));
        disk.replace(file, content);
        segments.push({ file, id, generation, bytes, capacity, checksum: segmentChecksum(content.subarray(0, bytes)) });
      }
      nodes.push({ node, number, lastLsn, segments });
    }
    const { clusterId: cluster, format: clusterFormat, epoch } = topology;
    const begun = new Date(0).toISOString();
    const manifest: BackupManifest = {
      format: BACKUP_FORMAT,
      cluster,
      clusterFormat,
      epoch,
      begun,
      keys,
      unfinished,
      applications,
      nodes,
    };
    writeManifest(disk, manifest);
    return { manifest, missing };
  });
}

export function manifestIn(disk: Disk): BackupManifest {
  return JSON.parse(`${Buffer.from(disk.read('BACKUP.json'))}`).manifest;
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
