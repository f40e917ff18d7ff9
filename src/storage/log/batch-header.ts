import { writeCounter } from '@memdb/protocol';
import { contentHash } from '../../model/content-hash.js';
import { RecordKind, recordSalt, writeRecordHeader } from '../../model/record.js';

/**
 * Size of the header that precedes each batch of log writes. It holds a record header, the next record's LSN (u64),
 * and the position synced so far (u32 segment, u32 offset).
 */
export const BATCH_HEADER_BYTES = 40;
/**
 * The constant third word (kind and length) of every batch header, by which recovery finds headers after damaged bytes.
 */
export const BATCH_HEADER_MAGIC_WORD: number = (RecordKind.batchHeader << 28) | BATCH_HEADER_BYTES;
/**
 * Number of zero bytes written after a batch's last record to mark the end of the log. They overwrite the LSN,
 * checksum and length of any stale record there.
 */
export const LOG_END_MARKER_BYTES = 12;

const NEXT_LSN_OFFSET = 24;
const SYNCED_SEGMENT_FIELD_OFFSET = 32;
const SYNCED_OFFSET_FIELD_OFFSET = 36;

/** Reserves a batch's header. `completeBatchHeader` makes it valid when the batch is written. */
export function reserveBatchHeader(view: DataView, offset: number, nextLsn: number): void {
  view.setUint32(offset, nextLsn >>> 0, true);
  writeRecordHeader(view, offset, RecordKind.batchHeader, BATCH_HEADER_BYTES, 0, 0, 0, 0);
  writeCounter(view, offset + NEXT_LSN_OFFSET, nextLsn);
}

/**
 * Finishes a batch header: stores the position (`provenSegment`, `provenOffset`) up to which the log is synced, and
 * sets the checksum.
 */
export function completeBatchHeader(
  view: DataView,
  offset: number,
  generation: number,
  provenSegment: number,
  provenOffset: number,
): void {
  view.setUint32(offset + SYNCED_SEGMENT_FIELD_OFFSET, provenSegment, true);
  view.setUint32(offset + SYNCED_OFFSET_FIELD_OFFSET, provenOffset, true);
  view.setInt32(offset + 4, batchHeaderChecksum(view, offset, generation), true);
}

/** Whether a valid batch header is at `offset`. The view must be long enough to hold one there. */
export function isBatchHeader(view: DataView, offset: number, generation: number): boolean {
  return (
    view.getInt32(offset + 8, true) === BATCH_HEADER_MAGIC_WORD &&
    view.getInt32(offset + 4, true) === batchHeaderChecksum(view, offset, generation)
  );
}

export function readSyncedSegmentId(view: DataView, offset: number): number {
  return view.getUint32(offset + SYNCED_SEGMENT_FIELD_OFFSET, true);
}
export function readSyncedOffset(view: DataView, offset: number): number {
  return view.getUint32(offset + SYNCED_OFFSET_FIELD_OFFSET, true);
}

function batchHeaderChecksum(view: DataView, offset: number, generation: number): number {
  const hash = contentHash(view, offset + 8, offset + BATCH_HEADER_BYTES);
  return (hash + recordSalt(generation, offset, view.getUint32(offset, true))) | 0;
}
