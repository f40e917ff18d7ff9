import { recordChecksum, recordLsnLow, recordSalt } from '../../model/record.js';
import { BATCH_HEADER_BYTES, completeBatchHeader, reserveBatchHeader } from './batch-header.js';
import { Segment } from './segment.js';
import { SEGMENT_HEADER_BYTES, writeSegmentHeader } from './segment-header.js';

/** Bytes of a compacted segment before its first record. */
export const COMPACTED_OVERHEAD_BYTES: number = SEGMENT_HEADER_BYTES + BATCH_HEADER_BYTES;

/** Begins a compacted segment, which compaction or recovery fills with one batch of records from other segments. */
export function beginCompactedSegment(id: number, generation: number, memory: Uint8Array, firstLsn: number): Segment {
  const output = new Segment(id, generation, memory, firstLsn);
  reserveBatchHeader(output.view, SEGMENT_HEADER_BYTES, firstLsn);
  completeBatchHeader(output.view, SEGMENT_HEADER_BYTES, generation, 0, 0);
  output.tail = COMPACTED_OVERHEAD_BYTES;
  output.headerBytes = BATCH_HEADER_BYTES;
  return output;
}

/**
 * Adds a record to a compacted segment once its bytes were copied from `source` to the output's tail: adjusts the
 * position-dependent checksum, and advances the tail.
 */
export function addCopiedRecord(output: Segment, source: Segment, offset: number, size: number): void {
  const lsnLow = recordLsnLow(source.view, offset);
  const content = recordChecksum(source.view, offset) - recordSalt(source.generation, offset, lsnLow);
  output.view.setInt32(output.tail + 4, (content + recordSalt(output.generation, output.tail, lsnLow)) | 0, true);
  output.tail += size;
  output.lastLsn = source.lsnOf(lsnLow);
}

/** Writes the header of a finished compacted segment. */
export function sealCompactedSegment(output: Segment): void {
  const { id, generation, firstLsn, tail } = output;
  const header = { id, generation, firstLsn, capacity: tail, previousId: 0, previousEnd: 0, keysHint: 0 };
  writeSegmentHeader(output.view, header);
  output.sealed = true;
  output.fileBytes = tail;
}
