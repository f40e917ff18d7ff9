import type { BackupManifest, BackupNode, BackupSegment } from './backup-manifest.js';
import type { SegmentFiles } from './segment-files.js';
import type { Spool } from './spool.js';

/** A place where a backup is damaged. */
export interface BackupDamage {
  readonly file: string;
  readonly offset: number;
  readonly reason: string;
}

export interface LocalSegment extends Pick<BackupSegment, 'file' | 'generation' | 'bytes'> {
  /** Set if some of its objects are missing or changed. What is left of it can still be read. */
  readonly damage?: readonly BackupDamage[] | undefined;
}

interface LocalLog extends Omit<BackupNode, 'segments'> {
  readonly segments: readonly LocalSegment[];
}

/** A backup whose segments have been compared with their checksums, and can be read at random. */
export interface LocalBackup {
  readonly disk: SegmentFiles;
  /** Where the backup is, as the user typed it, for messages. */
  readonly directory: string;
  readonly manifest: Omit<BackupManifest, 'nodes'> & { readonly nodes: readonly LocalLog[] };
  /** Takes the part of the index that does not fit into memory. */
  readonly spool: Spool;
}

export function segmentsOf({ manifest }: Pick<LocalBackup, 'manifest'>): LocalSegment[] {
  return manifest.nodes.flatMap(({ segments }) => segments);
}
