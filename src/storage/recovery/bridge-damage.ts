import { viewOf } from '@memdb/protocol';
import { contentHash } from '../../model/content-hash.js';
import {
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordKindLength,
  recordLsnLow,
  recordSalt,
  writeRecordHeader,
} from '../../model/record.js';
import { SEGMENT_HEADER_BYTES, type SegmentHeader } from '../log/segment-header.js';
import { isValidRecordAt } from '../log/verify-record.js';

/** Size of the smallest filler, a dummy record that overwrites damaged bytes: a record header and a 4-byte name. */
const FILLER_RECORD_BYTES_MIN: number = RECORD_HEADER_BYTES + 4;
/** The ASCII bytes "lost" as a u32: the name of the dummy meta records that overwrite damaged bytes. */
const FILLER_RECORD_NAME = 0x74736f6c;

interface OverwrittenRange {
  readonly offset: number;
  readonly bytes: number;
  /** Number of lost records, estimated from the LSNs around them. */
  readonly records: number;
}

/**
 * For `memdb salvage`: overwrites the damaged records of a file with fillers, so that the records after them can be
 * read. If nothing verifies after the damage, the records end there.
 */
export function overwriteDamagedRecords(
  bytes: Uint8Array,
  { generation, firstLsn }: SegmentHeader,
): OverwrittenRange[] {
  const view = viewOf(bytes);
  const end = bytes.length & ~3;
  const lsnAt = (offset: number): number => firstLsn + ((recordLsnLow(view, offset) - firstLsn) >>> 0);
  const places: OverwrittenRange[] = [];
  let lsn = firstLsn;
  let offset = SEGMENT_HEADER_BYTES;
  while (offset + RECORD_HEADER_BYTES <= end) {
    if (!isValidRecordAt(view, offset, end, generation, offset)) {
      const next = nextValidRecordOffset(view, offset, end, generation);
      if (next === undefined) return places;
      // A batch header has the LSN of the record after it.
      const most = Math.floor((next - offset) / FILLER_RECORD_BYTES_MIN);
      const records = Math.max(0, Math.min(lsnAt(next) - lsn, most));
      writeFillerRecords(bytes, offset, next, generation, lsn, records);
      places.push({ offset, bytes: next - offset, records });
    }
    const kindLength = recordKindLength(view, offset);
    if (kindOf(kindLength) !== RecordKind.batchHeader) lsn = lsnAt(offset) + 1;
    offset += paddedRecordBytes(lengthOf(kindLength));
  }
  return places;
}

/** The offset of the first valid record after the damage at `start`. */
export function nextValidRecordOffset(
  view: DataView,
  start: number,
  end: number,
  generation: number,
): number | undefined {
  for (let at = start + RECORD_HEADER_BYTES; at + RECORD_HEADER_BYTES <= end; at += 4) {
    const kind = kindOf(recordKindLength(view, at));
    // Saves a hash at nearly every place where no record begins.
    const isKnown = kind >= RecordKind.batchHeader && kind <= RecordKind.counterRemoval;
    if (isKnown && isValidRecordAt(view, at, end, generation, at)) return at;
  }
  return undefined;
}

/** Overwrites `[start, end)` with one dummy record per lost LSN, or with a batch header if no LSN was lost. */
function writeFillerRecords(
  bytes: Uint8Array,
  start: number,
  end: number,
  generation: number,
  lsn: number,
  records: number,
): void {
  const view = viewOf(bytes);
  const kind = records === 0 ? RecordKind.batchHeader : RecordKind.meta;
  const count = Math.max(1, records);
  bytes.fill(0, start, end);
  let at = start;
  for (let index = 0; index < count; index++) {
    const size = index + 1 === count ? end - at : FILLER_RECORD_BYTES_MIN;
    const lsnLow = (lsn + index) >>> 0;
    view.setUint32(at, lsnLow, true);
    writeRecordHeader(view, at, kind, size, 4, 0, 0, 0);
    view.setUint32(at + RECORD_HEADER_BYTES, FILLER_RECORD_NAME, true);
    const checksum = contentHash(view, at + 8, at + size) + recordSalt(generation, at, lsnLow);
    view.setInt32(at + 4, checksum | 0, true);
    at += size;
  }
}
