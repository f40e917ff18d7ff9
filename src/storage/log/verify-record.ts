import { contentHash } from '../../model/content-hash.js';
import {
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  recordChecksum,
  recordKeyLength,
  recordKindLength,
  recordLsnLow,
  recordSalt,
} from '../../model/record.js';
import type { Segment } from './segment.js';
import { segmentFile } from './segment-header.js';
import { StorageError } from './storage-error.js';

/** Whether the checksum of the record at `offset` matches. */
function hasValidChecksum(segment: Segment, offset: number): boolean {
  return isValidRecordAt(segment.view, offset, segment.tail, segment.generation, offset);
}

/**
 * Throws if the record's checksum does not match. Every record is verified before it leaves this node. Nothing catches
 * the error: the process exits with code 70, is restarted, and reads its log anew. Hot path.
 */
export function verifyRecord(segment: Segment, offset: number): void {
  if (!hasValidChecksum(segment, offset)) throw damagedMemoryError(segment, offset);
}

/**
 * Verifies the records from `offset` to `end`, stopping after the record that uses up `budget` bytes. Returns where it
 * stopped. Throws like `verifyRecord`.
 */
export function verifyRecords(segment: Segment, offset: number, end: number, budget: number): number {
  const stop = Math.min(end, offset + budget);
  let at = offset;
  while (at < stop) {
    verifyRecord(segment, at);
    at += paddedRecordBytes(lengthOf(recordKindLength(segment.view, at)));
  }
  return at;
}

/** The error for damaged memory, noticed at `offset` of the segment. */
export function damagedMemoryError(segment: Segment, offset: number): StorageError {
  const file = segmentFile(segment);
  const message = `Memory is damaged: what belongs to ${file} at byte ${offset} does not verify. The node ends; started again, it reads its log anew. If this happens more than once, test the memory of this machine.`;
  return new StorageError('damaged-memory', file, offset, message);
}

/** Whether the record at `view[at]` ends by `end` and has the right checksum for this `generation` and `offset`. */
export function isValidRecordAt(view: DataView, at: number, end: number, generation: number, offset: number): boolean {
  if (end - at < RECORD_HEADER_BYTES) return false;
  const length = lengthOf(recordKindLength(view, at));
  const size = paddedRecordBytes(length);
  if (length < RECORD_HEADER_BYTES || size > end - at) return false;
  const salt = recordSalt(generation, offset, recordLsnLow(view, at));
  return (contentHash(view, at + 8, at + size) + salt) >>> 0 === recordChecksum(view, at);
}

/**
 * Whether a record could begin at `offset` and be read within bounds. Only its checksum or the index can confirm it.
 */
export function headerIsPlausible(segment: Segment, offset: number): boolean {
  if (segment.tail - offset < RECORD_HEADER_BYTES) return false;
  const kindLength = recordKindLength(segment.view, offset);
  const length = lengthOf(kindLength);
  if (length < RECORD_HEADER_BYTES || paddedRecordBytes(length) > segment.tail - offset) return false;
  if (segment.lsnOf(recordLsnLow(segment.view, offset)) > segment.lastLsn) return false;
  return RECORD_HEADER_BYTES + recordKeyLength(segment.view, offset) <= length;
}
