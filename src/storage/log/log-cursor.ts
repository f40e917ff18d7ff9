import {
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordKeyLength,
  recordKindLength,
  recordLsnLow,
  recordNode,
} from '../../model/record.js';
import { BATCH_HEADER_BYTES } from './batch-header.js';
import type { Segment } from './segment.js';
import { SEGMENT_HEADER_BYTES } from './segment-header.js';
import type { SegmentTable } from './segment-table.js';
import { verifyRecord } from './verify-record.js';

/**
 * Walks the log in LSN order and skips batch headers. At the end it can continue once more is appended. It yields every
 * record once, except superseded ones that compaction removed. The log may change freely between calls of `next`; the
 * cursor's fields are valid until the end of the turn.
 *
 * ```ts
 * const cursor = store.logCursor(acknowledgedLsn);
 * while (cursor.next()) if (cursor.kind !== RecordKind.meta) send(cursor.segment, cursor.offset, cursor.bytes);
 * ```
 */
export class LogCursor {
  readonly #segments: SegmentTable;
  #nextOffset: number;
  /** The segment that holds the current record, at `offset`, with the padded size `bytes`. */
  segment: Segment;
  offset = 0;
  bytes = 0;
  lsn: number;
  kind = 0;

  constructor(segments: SegmentTable, afterLsn: number) {
    this.#segments = segments;
    this.lsn = afterLsn;
    const { ordered } = segments;
    const first = ordered.find((segment) => segment.lastLsn > afterLsn);
    this.segment = first ?? ordered[ordered.length - 1];
    this.#nextOffset = first === undefined ? this.segment.tail : SEGMENT_HEADER_BYTES;
  }

  get counter(): number {
    return recordCounter(this.segment.view, this.offset);
  }
  get node(): number {
    return recordNode(this.segment.view, this.offset);
  }
  get keyStart(): number {
    return this.offset + RECORD_HEADER_BYTES;
  }
  get keyLength(): number {
    return recordKeyLength(this.segment.view, this.offset);
  }

  /** Moves to the next record. Returns false at the end of the log; call it again after more is appended. Hot path. */
  next(): boolean {
    if (this.segment.retired && !this.#moveToNextSegment()) return false;
    for (;;) {
      const { view, tail } = this.segment;
      let offset = this.#nextOffset;
      while (offset < tail) {
        const at = offset;
        // The header of the batch that is being filled has no checksum yet.
        if (at === this.segment.openHeader) {
          offset += BATCH_HEADER_BYTES;
          continue;
        }
        verifyRecord(this.segment, at);
        const kindLength = recordKindLength(view, at);
        const size = paddedRecordBytes(lengthOf(kindLength));
        offset += size;
        if (kindOf(kindLength) === RecordKind.batchHeader) continue;
        const lsn = this.segment.lsnOf(recordLsnLow(view, at));
        if (lsn <= this.lsn) continue;
        this.#nextOffset = offset;
        this.offset = at;
        this.bytes = size;
        this.lsn = lsn;
        this.kind = kindOf(kindLength);
        return true;
      }
      this.#nextOffset = offset;
      if (!this.#moveToNextSegment()) return false;
    }
  }

  /** A new cursor at the same position. */
  copy(): LogCursor {
    const copy = new LogCursor(this.#segments, this.lsn);
    copy.segment = this.segment;
    copy.#nextOffset = this.#nextOffset;
    return copy;
  }

  /** Makes `next` yield the current record again. */
  stepBack(): void {
    this.#nextOffset = this.offset;
    this.lsn--;
  }

  /** Moves to the next segment, if any. If the current one was released, the position is found again by LSN. */
  #moveToNextSegment(): boolean {
    const { ordered } = this.#segments;
    const next = this.segment.retired
      ? ordered.find((segment) => segment.lastLsn > this.lsn)
      : ordered[ordered.indexOf(this.segment) + 1];
    if (next === undefined) return false;
    this.segment = next;
    this.#nextOffset = SEGMENT_HEADER_BYTES;
    return true;
  }
}
