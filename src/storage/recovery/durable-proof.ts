import {
  BATCH_HEADER_BYTES,
  BATCH_HEADER_MAGIC_WORD,
  isBatchHeader,
  LOG_END_MARKER_BYTES,
  readSyncedOffset,
  readSyncedSegmentId,
} from '../log/batch-header.js';
import { isAfter } from './chain-reader.js';

/** Offset of the kind and length in a record header. */
const KIND_AND_LENGTH_FIELD_OFFSET = 8;

/**
 * Searches the bytes after the last valid record for batch headers. A valid one says how far the log was durable before
 * it was written, which distinguishes damage from a torn tail.
 */
export class BatchHeaderScanner {
  /**
   * Segment id of the furthest log position that any batch header found so far records as synced; 0 if none was found.
   */
  segment = 0;
  offset = 0;
  /** Whether any scanned byte was not zero. */
  sawBytes = false;

  /**
   * Searches `view[start, end)` for valid batch headers, and keeps the furthest synced position. `start` must be a
   * multiple of 4.
   */
  scan(view: DataView, start: number, end: number, generation: number): void {
    const words = new Int32Array(view.buffer, view.byteOffset, Math.floor(view.byteLength / 4));
    const last = Math.floor(end / 4);
    for (let word = start / 4; word < last; word++) {
      const value = words[word];
      if (value === 0) continue;
      this.sawBytes = true;
      if (value === BATCH_HEADER_MAGIC_WORD)
        this.#noteSyncedPositionIfValidHeader(view, word * 4 - KIND_AND_LENGTH_FIELD_OFFSET, start, end, generation);
    }
  }

  #noteSyncedPositionIfValidHeader(
    view: DataView,
    offset: number,
    start: number,
    end: number,
    generation: number,
  ): void {
    if (offset < start || offset + BATCH_HEADER_BYTES > end || !isBatchHeader(view, offset, generation)) return;
    const segment = readSyncedSegmentId(view, offset);
    const proven = readSyncedOffset(view, offset);
    if (!isAfter(segment, proven, this.segment, this.offset)) return;
    this.segment = segment;
    this.offset = proven;
  }
}

/**
 * Whether the last record, which ends at `end`, is followed by zeros or by the end of the file, and not by invalid
 * bytes.
 */
export function isFollowedByZerosOrEof(view: DataView, end: number): boolean {
  const stop = Math.min(end + LOG_END_MARKER_BYTES, view.byteLength);
  for (let at = end; at < stop; at += 4) if (view.getInt32(at, true) !== 0) return false;
  return true;
}
