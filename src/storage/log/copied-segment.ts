import { recordChecksum, recordLsnLow, recordSalt } from '../../model/record.js';
import { BATCH_HEADER_BYTES, completeBatchHeader, reserveBatchHeader } from './batch-header.js';
import { Segment } from './segment.js';
import { SEGMENT_HEADER_BYTES, writeSegmentHeader } from './segment-header.js';

/** Bytes of a compacted segment before its first record. */
export const COPY_OVERHEAD_BYTES: number = SEGMENT_HEADER_BYTES + BATCH_HEADER_BYTES;

/** Begins a compacted segment, which compaction or recovery fills with one batch of records from other segments. */
export function beginCopy(id: number, generation: number, memory: Uint8Array, firstLsn: number): Segment {
  const copy = new Segment(id, generation, memory, firstLsn);
  reserveBatchHeader(copy.view, SEGMENT_HEADER_BYTES, firstLsn);
  completeBatchHeader(copy.view, SEGMENT_HEADER_BYTES, generation, 0, 0);
  copy.tail = COPY_OVERHEAD_BYTES;
  copy.headerBytes = BATCH_HEADER_BYTES;
  return copy;
}

/** Call after copying the record at `offset` of `source` to the output's tail. Salts its checksum for that position. */
export function addCopiedRecord(copy: Segment, source: Segment, offset: number, size: number): void {
  const lsnLow = recordLsnLow(source.view, offset);
  const content = recordChecksum(source.view, offset) - recordSalt(source.generation, offset, lsnLow);
  copy.view.setInt32(copy.tail + 4, (content + recordSalt(copy.generation, copy.tail, lsnLow)) | 0, true);
  copy.tail += size;
  copy.lastLsn = source.lsnOf(lsnLow);
}

/** Writes the header of a finished compacted segment. */
export function sealCopy(copy: Segment): void {
  const { id, generation, firstLsn, tail } = copy;
  const header = { id, generation, firstLsn, capacity: tail, previousId: 0, previousEnd: 0, keysHint: 0 };
  writeSegmentHeader(copy.view, header);
  copy.sealed = true;
  copy.fileBytes = tail;
}
