import type { Segment } from '../log/segment.js';
import { SEGMENT_HEADER_BYTES } from '../log/segment-header.js';
import type { SegmentTable } from '../log/segment-table.js';
import { verifyRecords } from '../log/verify-record.js';

/** Verifies the checksums of all log records in memory, in an endless cycle, to detect flipped bits. */
export class MemoryScrub {
  readonly #segments: SegmentTable;
  #segment: Segment | undefined;
  #offset = 0;

  constructor(segments: SegmentTable) {
    this.#segments = segments;
  }

  /** Verifies about `budget` bytes of records and returns how many. Throws if a record does not verify. */
  verifyNextRecords(budget: number): number {
    let used = 0;
    while (used < budget) {
      const segment = this.#segmentToCheck();
      if (segment === undefined) return used;
      const { tail, openHeader } = segment;
      // The header of the batch that is being filled has no checksum yet.
      const end = openHeader === 0 ? tail : openHeader;
      const stop = verifyRecords(segment, this.#offset, end, budget - used);
      used += stop - this.#offset;
      this.#offset = stop;
      if (this.#offset >= end && this.#moveToNextSegment(segment)) return used;
    }
    return used;
  }

  /** The current segment, or its successor if compaction released it. */
  #segmentToCheck(): Segment | undefined {
    const known = this.#segment;
    if (known !== undefined && !known.retired) return known;
    const { ordered } = this.#segments;
    const next = ordered.find(({ lastLsn }) => lastLsn >= (known?.firstLsn ?? 0)) ?? ordered[0];
    this.#startCheckingSegment(next);
    return next;
  }

  #startCheckingSegment(segment: Segment): void {
    this.#segment = segment;
    this.#offset = SEGMENT_HEADER_BYTES;
  }

  /** Moves to the next segment. True when the walk wraps around to the first. */
  #moveToNextSegment(segment: Segment): boolean {
    const { ordered } = this.#segments;
    const next = ordered[ordered.indexOf(segment) + 1];
    this.#startCheckingSegment(next ?? ordered[0]);
    return next === undefined;
  }
}
