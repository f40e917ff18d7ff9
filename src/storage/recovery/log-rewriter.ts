import { copyBytes } from '@memdb/protocol';
import { RecordKind } from '../../model/record.js';
import type { KeyDirectory } from '../index/key-directory.js';
import {
  addCopiedRecord,
  beginCompactedSegment,
  COMPACTED_OVERHEAD_BYTES,
  sealCompactedSegment,
} from '../log/compacted-segment.js';
import type { Segment } from '../log/segment.js';
import { SEGMENT_HEADER_BYTES } from '../log/segment-header.js';

/** Iterates over the records from an offset in the first segment to the end of the last, skipping batch headers. */
export class RecordIterator {
  readonly #segments: readonly Segment[];
  #index = 0;
  #next: number;
  offset = 0;
  size = 0;

  constructor(segments: readonly Segment[], from: number) {
    this.#segments = segments;
    this.#next = from;
  }

  get segment(): Segment {
    return this.#segments[this.#index];
  }

  next(): boolean {
    while (this.#index < this.#segments.length) {
      while (this.#next < this.segment.tail) {
        this.offset = this.#next;
        this.size = this.segment.recordSizeAt(this.offset);
        this.#next += this.size;
        if (this.segment.kindAt(this.offset) !== RecordKind.batchHeader) return true;
      }
      if (this.#index + 1 === this.#segments.length) return false;
      this.#index++;
      this.#next = SEGMENT_HEADER_BYTES;
    }
    return false;
  }
}

/** Whether any record other than a batch header follows offset `from` of the first segment. */
export function hasRecordsAfter(segments: readonly Segment[], from: number): boolean {
  return new RecordIterator(segments, from).next();
}

/**
 * Copies the records after `from` into new segments of at most `segmentBytes`, each exactly as long as needed, and
 * points the directory there. LSNs, stamps and contents do not change. The new segments are added last to the segment
 * table, and are not on disk yet.
 */
export function copyRecordsToNewSegments(
  directory: KeyDirectory,
  segments: readonly Segment[],
  from: number,
  segmentBytes: number,
  takeId: () => number,
  generation: number,
): Segment[] {
  const outputs: Segment[] = [];
  const sizes = new RecordIterator(segments, from);
  const records = new RecordIterator(segments, from);
  let more = sizes.next();
  while (more) {
    let bytes = COMPACTED_OVERHEAD_BYTES;
    let count = 0;
    while (more && bytes + sizes.size <= segmentBytes) {
      bytes += sizes.size;
      count++;
      more = sizes.next();
    }
    if (count === 0) throw new Error(`a record of ${sizes.size} bytes does not fit into a segment of ${segmentBytes}`);
    outputs.push(copyIntoNewSegment(directory, records, count, bytes, takeId(), generation));
  }
  return outputs;
}

function copyIntoNewSegment(
  directory: KeyDirectory,
  records: RecordIterator,
  count: number,
  bytes: number,
  id: number,
  generation: number,
): Segment {
  records.next();
  const output = beginCompactedSegment(id, generation, new Uint8Array(bytes), records.segment.lsnAt(records.offset));
  directory.segments.add(output);
  for (let record = 0; record < count; record++) {
    if (record > 0) records.next();
    appendRecord(directory, records, output);
  }
  sealCompactedSegment(output);
  output.writtenOffset = output.tail;
  output.durableOffset = output.tail;
  return output;
}

function appendRecord(directory: KeyDirectory, records: RecordIterator, output: Segment): void {
  const { segment, offset, size } = records;
  const to = output.tail;
  copyBytes(output.bytes, output.view, to, segment.bytes, segment.view, offset, size);
  addCopiedRecord(output, segment, offset, size);
  if (!directory.relocate(segment, offset, output, to)) {
    directory.countUnindexedTombstone(output, to);
    directory.uncountUnindexedTombstone(segment, offset);
  }
  if (segment.hasLateVersion) output.hasLateVersion = true;
}
