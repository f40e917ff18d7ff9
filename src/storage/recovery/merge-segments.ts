import { copyBytes } from '@memdb/protocol';
import { type Disk, DiskError } from '../../ports/disk.js';
import {
  addCopiedRecord,
  beginCompactedSegment,
  COMPACTED_OVERHEAD_BYTES,
  sealCompactedSegment,
} from '../log/compacted-segment.js';
import { encodeManifest, MANIFEST_PATH, type Manifest, manifestEntryOf } from '../log/manifest.js';
import { SEGMENT_LSN_RANGE_MAX, type Segment } from '../log/segment.js';
import {
  generationForCompactedSegment,
  SEGMENT_HEADER_BYTES,
  segmentFile,
  segmentPath,
} from '../log/segment-header.js';
import { maxSegmentCountFor } from '../log/segment-table.js';
import { noSpaceError } from './find-segments.js';
import { RecordIterator } from './log-rewriter.js';

/** A log of small segments is merged when it would take more than this part of the segment table. */
const SLOT_FRACTION_MAX = 0.75;
/** Merged segments are so large that the log would fill one slot in this many, if they were full. */
const SLOTS_PER_MERGED_SEGMENT = 8;

/** The larger `storage.segment_size` is, the fewer segments a log can have. So raising it may call for a merge. */
export function isTooFinelyDivided(segments: number, writtenWithBytes: number, segmentBytes: number): boolean {
  return writtenWithBytes < segmentBytes && segments > maxSegmentCountFor(segmentBytes) * SLOT_FRACTION_MAX;
}

/**
 * Rewrites the files of a recovered log as fewer and larger ones, with all their records. `manifest` describes the log
 * as it is. A new manifest follows each file, so a crash loses nothing, and the disk needs space for only one.
 */
export function mergeSegmentFiles(
  disk: Disk,
  manifest: Manifest,
  segments: readonly Segment[],
  firstId: number,
  segmentBytes: number,
): void {
  const generation = generationForCompactedSegment(manifest.nextLsn - 1);
  const listed = [...manifest.segments];
  for (const [number, group] of groupSegments(segments, segmentBytes).entries()) {
    if (group.length === 1) continue;
    const merged = mergeSegments(group, firstId + number, generation);
    const first = listed.findIndex(({ id }) => id === group[0].id);
    listed.splice(first, group.length, manifestEntryOf(merged));
    writeFile(disk, segmentPath(merged.id), merged.bytes.subarray(0, merged.tail));
    writeFile(disk, MANIFEST_PATH, encodeManifest({ ...manifest, segments: listed }));
    for (const source of group) disk.remove(segmentFile(source));
  }
}

function groupSegments(segments: readonly Segment[], segmentBytes: number): Segment[][] {
  const logBytes = segments.reduce((sum, { tail }) => sum + tail, 0);
  const bytesMax = Math.min(segmentBytes, (logBytes * SLOTS_PER_MERGED_SEGMENT) / maxSegmentCountFor(segmentBytes));
  const groups: Segment[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const segment of segments) {
    bytes += segment.tail;
    if (bytes > bytesMax || segment.lastLsn - groups[groups.length - 1][0].firstLsn >= SEGMENT_LSN_RANGE_MAX) {
      groups.push([]);
      bytes = COMPACTED_OVERHEAD_BYTES + segment.tail;
    }
    groups[groups.length - 1].push(segment);
  }
  return groups;
}

function mergeSegments(group: readonly Segment[], id: number, generation: number): Segment {
  const memory = new Uint8Array(group.reduce((sum, { tail }) => sum + tail, COMPACTED_OVERHEAD_BYTES));
  const output = beginCompactedSegment(id, generation, memory, group[0].firstLsn);
  for (const records = new RecordIterator(group, SEGMENT_HEADER_BYTES); records.next();) {
    const { segment, offset, size } = records;
    copyBytes(output.bytes, output.view, output.tail, segment.bytes, segment.view, offset, size);
    addCopiedRecord(output, segment, offset, size);
  }
  sealCompactedSegment(output);
  return output;
}

function writeFile(disk: Disk, path: string, bytes: Uint8Array): void {
  try {
    disk.replace(path, bytes);
  } catch (error) {
    throw error instanceof DiskError && error.kind === 'full' ? noSpaceError(path, bytes.length, error) : error;
  }
}
