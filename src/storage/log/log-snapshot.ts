import type { Segment } from './segment.js';
import { COMPACTED_ID_FIRST, SEGMENT_HEADER_BYTES } from './segment-header.js';
import type { SegmentTable } from './segment-table.js';

/** The part of a segment that belongs to a snapshot. */
export interface SnapshotSegment {
  readonly segment: Segment;
  /** Length of the segment's prefix that belongs to the snapshot. That prefix is durable and immutable. */
  readonly bytes: number;
}

/**
 * The durable log at one moment, taken without stopping writes. Appended bytes never change, so a snapshot is just a
 * list of segments and their lengths. It includes the active segment up to its last synced batch, without sealing it.
 *
 * Compaction and recycling skip pinned segments, so overwritten records would soon fill the memory bound. Therefore a
 * reader unpins each segment once it has read it.
 */
export class LogSnapshot {
  /** The segments that this snapshot still pins, which protects them from compaction and recycling. */
  segments: readonly SnapshotSegment[];

  constructor(segments: readonly SnapshotSegment[]) {
    this.segments = segments;
    for (const { segment } of segments) segment.pins++;
  }

  /** Unpins one segment. Does nothing if it is not pinned by this snapshot. */
  unpin(id: number, generation: number): void {
    this.segments = this.segments.filter(({ segment }) => {
      const isMeant = segment.id === id && segment.generation === generation;
      if (isMeant) segment.pins--;
      return !isMeant;
    });
  }

  /** Unpins all remaining segments. */
  release(): void {
    for (const { segment } of this.segments) segment.pins--;
    this.segments = [];
  }
}

/**
 * Takes a snapshot of the durable log, or of all of it when there are no files. It ends with the durable part of the
 * first segment that is not fully durable; under load that is usually a sealed one.
 *
 * Undefined while a segment is being compacted, since its memory is about to be freed, and while a compacted segment
 * is not fully durable, since a restart might create another one with the same id.
 */
export function takeSnapshot(table: SegmentTable, hasFiles: boolean): LogSnapshot | undefined {
  const segments: SnapshotSegment[] = [];
  for (const segment of table.ordered) {
    const bytes = hasFiles ? segment.durableOffset : segment.tail;
    const isWhole = bytes === segment.tail;
    if (segment.isCompacting || (segment.id >= COMPACTED_ID_FIRST && !isWhole)) return undefined;
    if (bytes > SEGMENT_HEADER_BYTES) segments.push({ segment, bytes });
    if (!isWhole) break;
  }
  return new LogSnapshot(segments);
}
