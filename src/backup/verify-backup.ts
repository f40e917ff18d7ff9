import { DiskError } from '../ports/disk.js';
import { verifySegment } from '../storage/recovery/log-inspect.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import { type BackupManifest, type BackupSegment, segmentChecksum } from './backup-manifest.js';
import { type BackupDamage, type LocalBackup, type LocalSegment, segmentsOf } from './local-backup.js';
import type { SegmentFiles } from './segment-files.js';

const DAMAGE_NAMED_MAX = 10;

/** Compares each file of a single backup with its checksum, and notes the damage at its segment. */
export function verifyFiles(disk: SegmentFiles, manifest: BackupManifest): LocalBackup['manifest'] {
  const verified = (segment: BackupSegment): LocalSegment => {
    const found = readSegment(disk, segment);
    return found instanceof Uint8Array ? segment : { ...segment, damage: [found] };
  };
  return { ...manifest, nodes: manifest.nodes.map((log) => ({ ...log, segments: log.segments.map(verified) })) };
}

export function damageIn(manifest: LocalBackup['manifest']): BackupDamage[] {
  return segmentsOf({ manifest }).flatMap(({ damage = [] }) => damage);
}

/** A line for each of the first places. */
export function describeDamage(target: string, damage: readonly BackupDamage[]): string[] {
  const lines = damage
    .map(
      ({ file, offset, reason }) =>
        `${target}/${file} ${offset === 0 ? reason : `is damaged at offset ${offset}: ${reason}`}`,
    )
    .sort();
  const more = lines.splice(DAMAGE_NAMED_MAX).length;
  return more === 0 ? lines : [...lines, `and ${more} more`];
}

export function changedFileError(file: string, offset: number): CliError {
  const message = `${file} of the backup has changed at offset ${offset} since it was verified; let no backup write there during a restore`;
  return new CliError('backup-damaged', ExitCode.failed, message);
}

/** The content of a file, or why it has none. */
export function readFile(disk: SegmentFiles, file: string): Uint8Array | string {
  try {
    return disk.read(file);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return error.kind === 'missing' ? 'is missing' : `cannot be read: ${error.message}`;
  }
}

/** Returns the part of a segment file that belongs to the backup, or the location of its damage. */
export function readSegment(disk: SegmentFiles, segment: BackupSegment): Uint8Array | BackupDamage {
  const { file, bytes, checksum } = segment;
  const content = readFile(disk, file);
  if (typeof content === 'string') return { file, offset: 0, reason: content };
  if (content.length === 0) return { file, offset: 0, reason: 'is empty' };
  if (content.length < bytes) {
    return {
      file,
      offset: content.length,
      reason: `the file ends here, and ${bytes} bytes of it belong to the backup`,
    };
  }
  const part = content.subarray(0, bytes);
  if (segmentChecksum(part) === checksum) return part;
  // Finds the place of the damage by the checksums of the header and of each record.
  const report = verifySegment(content);
  if (report.header === undefined) return { file, offset: 0, reason: 'has a damaged header' };
  const offset = Math.min(report.bytes, bytes);
  return { file, offset, reason: 'the record here does not verify' };
}
