import { verifySegment } from '../storage/recovery/log-inspect.js';
import { type BackupManifest, type BackupSegment, segmentChecksum } from './backup-manifest.js';
import type { SegmentFiles } from './segment-files.js';

/** A place where a backup is damaged. */
export interface BackupDamage {
  readonly file: string;
  readonly offset: number;
  readonly reason: string;
}

export interface BackupCheck {
  readonly segments: number;
  readonly bytes: number;
  readonly records: number;
  readonly damage: readonly BackupDamage[];
}

/** Reads every file that the manifest names and checks every byte of it; one file is in memory at a time. */
export function verifyBackup(disk: SegmentFiles, manifest: BackupManifest): BackupCheck {
  const damage: BackupDamage[] = [];
  const segments = manifest.nodes.flatMap((node) => node.segments);
  let bytes = 0;
  let records = 0;
  for (const segment of segments) {
    bytes += segment.bytes;
    const found = readSegment(disk, segment);
    if (found instanceof Uint8Array) records += verifySegment(found).records;
    else damage.push(found);
  }
  return { segments: segments.length, bytes, records, damage };
}

/** Returns the part of a segment file that belongs to the backup, or the location of its damage. */
export function readSegment(disk: SegmentFiles, segment: BackupSegment): Uint8Array | BackupDamage {
  const { file, bytes, checksum } = segment;
  if (!disk.exists(file)) return { file, offset: 0, reason: 'the file is gone' };
  const content = disk.read(file);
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
  if (report.header === undefined) return { file, offset: 0, reason: report.problem?.reason ?? 'no segment' };
  const offset = Math.min(report.bytes, bytes);
  return { file, offset, reason: 'the record here does not verify' };
}
