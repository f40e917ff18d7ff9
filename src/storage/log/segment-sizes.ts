import { BATCH_HEADER_BYTES } from './batch-header.js';
import { SEGMENT_HEADER_BYTES } from './segment-header.js';
import type { SegmentTable } from './segment-table.js';

/**
 * Log space reserved for meta records (node-local metadata), so that they can still be written on a full disk. Enough
 * for 600 records that persist an upper bound of the Lamport clock, at 100 bytes each, or for a few topologies.
 */
export const METADATA_RESERVE_BYTES: number = 64 * 1024;
/** Space that a record may need in addition to its own: a batch header before it, and the closing header after it. */
export const BATCH_OVERHEAD_BYTES: number = 2 * BATCH_HEADER_BYTES;
export const SEGMENT_OVERHEAD_BYTES: number = SEGMENT_HEADER_BYTES + BATCH_OVERHEAD_BYTES + METADATA_RESERVE_BYTES;

/** Segments are sized so that live data fills at least this many. Partly filled ones then waste little. */
const LIVE_DATA_SEGMENT_COUNT_TARGET = 24;
/**
 * Segments are sized so that live data needs only about one in this many slots of the `SegmentTable`, since up to
 * twice as many segments are in use.
 */
const TABLE_SLOTS_PER_LIVE_SEGMENT = 8;
/** By this factor the data must have shrunk, so that data near the boundary of two sizes makes no segment oversized. */
const OVERSIZED_DATA_FACTOR = 4;
/** Smallest segment size. For a smaller segment, the overhead of a separate buffer would outweigh the memory saved. */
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
  /** The configured size. It and `bytesMin` are powers of two. */
  readonly bytesMax: number;
  readonly bytesMin: number;
  readonly #table: SegmentTable;
  readonly #segmentsPerLive: number;

  /** Creates the sizing policy. `leastBytes` is a lower bound on the segment size, and must be a power of two. */
  constructor(bytesMax: number, table: SegmentTable, leastBytes = 0) {
    this.bytesMax = bytesMax;
    const { slotsMax } = table;
    this.bytesMin = Math.max(leastBytes, segmentBytesMin(bytesMax, 0), bytesMax / slotsMax);
    this.#table = table;
    this.#segmentsPerLive = Math.min(LIVE_DATA_SEGMENT_COUNT_TARGET, slotsMax / TABLE_SLOTS_PER_LIVE_SEGMENT);
  }

  /**
   * Size of the next segment, given the current live data. Larger segments from an earlier setting leave the table
   * fewer slots. The size then exceeds `bytesMax` if the slots would run out otherwise.
   */
  get bytes(): number {
    const { liveBytes, segmentBytesMax, slotsMax } = this.#table;
    let bytes = this.bytesMin;
    while (bytes < this.bytesMax && bytes * 2 * this.#segmentsPerLive <= liveBytes) bytes *= 2;
    while (bytes < segmentBytesMax && (bytes * 2 * slotsMax) / TABLE_SLOTS_PER_LIVE_SEGMENT <= liveBytes) bytes *= 2;
    return bytes;
  }

  /** Whether a segment of `bytes` was sized for far more live data than there is now. */
  isOversized(bytes: number): boolean {
    return bytes > this.bytes && this.#table.liveBytes * OVERSIZED_DATA_FACTOR < bytes * this.#segmentsPerLive;
  }

  /** Size of the next segment, enlarged if necessary to hold a record of `recordBytes`. */
  bytesToFitRecord(recordBytes: number): number {
    return this.segmentBytesForExistingFile(this.bytes, recordBytes);
  }

  /**
   * Size of a segment whose preallocated file has `fileBytes`. Larger than the file only if a record of `recordBytes`
   * does not fit. It exceeds `bytesMax` only for a record as long as those that an earlier setting has allowed.
   */
  segmentBytesForExistingFile(fileBytes: number, recordBytes: number): number {
    const fits = recordBytes <= largestRecordBytesFor(this.bytesMax);
    return Math.max(fileBytes, segmentBytesMin(fits ? this.bytesMax : this.#table.segmentBytesMax, recordBytes));
  }
}

/** The smallest segment size, up to `bytesMax`, that holds a record of `recordBytes`. */
export function segmentBytesMin(bytesMax: number, recordBytes: number): number {
  const bytes = Math.max(SEGMENT_BYTES_MIN, recordBytes + SEGMENT_OVERHEAD_BYTES);
  return Math.min(bytesMax, 2 ** Math.ceil(Math.log2(bytes)));
}

/** The largest record that fits into an empty segment of this capacity. */
export function largestRecordBytesFor(capacity: number): number {
  return capacity - SEGMENT_HEADER_BYTES - BATCH_OVERHEAD_BYTES;
}
