import { BATCH_HEADER_BYTES } from './batch-header.js';
import { SEGMENT_HEADER_BYTES } from './segment-header.js';
import { slotsFor } from './segment-table.js';

/**
 * Reserved for meta records in the last segment that has a file. On a full disk it lasts for 600 extensions of the
 * Lamport clock's lease, at 100 bytes each, or a few topologies.
 */
export const META_RESERVE_BYTES: number = 64 * 1024;
/** The batch header before a record, and the closing one after it. */
export const BATCH_OVERHEAD_BYTES: number = 2 * BATCH_HEADER_BYTES;
export const SEGMENT_OVERHEAD_BYTES: number = SEGMENT_HEADER_BYTES + BATCH_OVERHEAD_BYTES + META_RESERVE_BYTES;

/** Segments are sized so that live data fills at least this many. Partly filled ones then waste little. */
const SEGMENTS_PER_LIVE = 24;
/** Fewer if the `SegmentTable` has few slots: an eighth of them, since up to twice as many are in use. */
const SLOTS_PER_LIVE_SEGMENT = 8;
/** Below this a buffer of its own costs more than it saves. */
const SEGMENT_BYTES_MIN: number = 512 * 1024;

/**
 * Chooses the size of the next segment: a power of two that grows with the data. The active segment and unfinished
 * compacted segments are never full, and 16 MiB for each would be wasteful with 14 MB of data. A small segment is also
 * still in the CPU cache when it is reused.
 *
 * Files are made in advance. A record too large for the next file gets a larger segment in memory, and the file grows
 * when it is written (`ActiveLog`).
 */
export class SegmentSizes {
  /** Powers of two. */
  readonly bytesMax: number;
  readonly bytesMin: number;
  readonly #liveBytes: () => number;
  readonly #segmentsPerLive: number;

  /** `leastBytes`: a power of two that no segment is smaller than. */
  constructor(bytesMax: number, liveBytes: () => number, leastBytes = 0) {
    this.bytesMax = bytesMax;
    const slots = slotsFor(bytesMax);
    this.bytesMin = Math.max(leastBytes, segmentBytesMin(bytesMax, 0), bytesMax / slots);
    this.#liveBytes = liveBytes;
    this.#segmentsPerLive = Math.min(SEGMENTS_PER_LIVE, slots / SLOTS_PER_LIVE_SEGMENT);
  }

  /** Size of the next segment, given the current live data. */
  get bytes(): number {
    let bytes = this.bytesMin;
    while (bytes < this.bytesMax && bytes * 2 * this.#segmentsPerLive <= this.#liveBytes()) bytes *= 2;
    return bytes;
  }

  /** As `bytes`, for a segment that must hold a record of `recordBytes`. */
  bytesFor(recordBytes: number): number {
    return Math.max(this.bytes, segmentBytesMin(this.bytesMax, recordBytes));
  }

  /** As `bytesFor`, when a file of `fileBytes` exists. Larger than the file only if the record does not fit. */
  bytesIn(fileBytes: number, recordBytes: number): number {
    return Math.max(fileBytes, segmentBytesMin(this.bytesMax, recordBytes));
  }
}

/** The smallest segment size, up to `bytesMax`, that holds a record of `recordBytes`. */
export function segmentBytesMin(bytesMax: number, recordBytes: number): number {
  const bytes = Math.max(SEGMENT_BYTES_MIN, recordBytes + SEGMENT_OVERHEAD_BYTES);
  return Math.min(bytesMax, 2 ** Math.ceil(Math.log2(bytes)));
}

/** The largest record that fits into an empty segment of this capacity. */
export function usableBytes(capacity: number): number {
  return capacity - SEGMENT_HEADER_BYTES - BATCH_OVERHEAD_BYTES;
}
