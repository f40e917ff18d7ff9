import { writeCounter } from '@memdb/protocol';
import { contentHash } from '../../model/content-hash.js';
import { RecordKind, recordSalt, writeRecordHeader } from '../../model/record.js';

/** A record header, u64 LSN of the next record, and the position synced so far: u32 segment, u32 offset. */
export const BATCH_HEADER_BYTES = 40;
/** The third word of every batch header. `ProofScan` searches for it. */
export const BATCH_HEADER_WORD: number = (RecordKind.batchHeader << 28) | BATCH_HEADER_BYTES;
/** Zeros written after the last record of a batch. They cover the lsnLow, checksum and kindLength of a header. */
export const TERMINATOR_BYTES = 12;

const LSN_AT = 24;
const SEGMENT_AT = 32;
const OFFSET_AT = 36;

/** Reserves a batch's header. `completeBatchHeader` makes it valid when the batch is written. */
export function reserveBatchHeader(view: DataView, offset: number, nextLsn: number): void {
  view.setUint32(offset, nextLsn >>> 0, true);
  writeRecordHeader(view, offset, RecordKind.batchHeader, BATCH_HEADER_BYTES, 0, 0, 0, 0);
  writeCounter(view, offset + LSN_AT, nextLsn);
}

/** Records that everything before (`provenSegment`, `provenOffset`) was synced, and sets the checksum. */
export function completeBatchHeader(
  view: DataView,
  offset: number,
  generation: number,
  provenSegment: number,
  provenOffset: number,
): void {
  view.setUint32(offset + SEGMENT_AT, provenSegment, true);
  view.setUint32(offset + OFFSET_AT, provenOffset, true);
  view.setInt32(offset + 4, batchHeaderChecksum(view, offset, generation), true);
}

/** Whether a valid batch header is at `offset`. The view must be long enough to hold one there. */
export function isBatchHeader(view: DataView, offset: number, generation: number): boolean {
  return (
    view.getInt32(offset + 8, true) === BATCH_HEADER_WORD &&
    view.getInt32(offset + 4, true) === batchHeaderChecksum(view, offset, generation)
  );
}

export function provenSegmentOf(view: DataView, offset: number): number {
  return view.getUint32(offset + SEGMENT_AT, true);
}
export function provenOffsetOf(view: DataView, offset: number): number {
  return view.getUint32(offset + OFFSET_AT, true);
}

function batchHeaderChecksum(view: DataView, offset: number, generation: number): number {
  const hash = contentHash(view, offset + 8, offset + BATCH_HEADER_BYTES);
  return (hash + recordSalt(generation, offset, view.getUint32(offset, true))) | 0;
}
