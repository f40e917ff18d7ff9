import { copyBytes } from '@memdb/protocol';
import { copyAndHash } from '../../model/content-hash.js';
import { RECORD_HEADER_BYTES, RecordKind, recordChecksum, recordLsnLow, recordSalt } from '../../model/record.js';
import { CompactionFate, type KeyDirectory } from '../index/key-directory.js';
import { addCopiedRecord, beginCompactedSegment, COMPACTED_OVERHEAD_BYTES } from '../log/compacted-segment.js';
import type { Segment } from '../log/segment.js';
import { SEGMENT_HEADER_BYTES } from '../log/segment-header.js';
import { damagedMemoryError, verifyRecord } from '../log/verify-record.js';
import { CompactionPrefetcher } from './compaction-prefetcher.js';

/** In the work units of `BackgroundBudget`, skipping a record costs 1; copying one costs 3, plus 1 per KiB. */

const WORK_UNITS_PER_CLOCK_CHECK = 250;
const WORK_UNITS_PER_RECORD = 3;
const COPIED_BYTES_PER_WORK_UNIT = 1024;
/** Bytes of dead records that compaction skips per work unit. Skipping is cheap: it reads only the liveness bitmap. */
const SKIPPED_BYTES_PER_WORK_UNIT = 8192;
/** Compaction copies a longer record in pieces of this size, so that it does not block the event loop. */
const COPY_CHUNK_BYTES: number = 256 * 1024;

/**
 * One compaction: copies the records to keep from consecutive segments into an output segment, in slices. The index is
 * updated record by record, so reads work throughout.
 *
 * Invariant: LSNs, stamps and contents do not change, and records stay in LSN order.
 */
export class CompactionJob {
  readonly group: readonly Segment[];
  /**
   * The segment that the kept records are copied into. The index can point into it at once, but it joins the log's
   * ordered segments only when it is complete.
   */
  readonly output: Segment;
  readonly #directory: KeyDirectory;
  /** Returns whether purged tombstones must still be copied, because they may hide older versions in other segments. */
  readonly #keepsPurged: () => boolean;
  /** Whether this purged record is left out all the same. */
  readonly #mayDrop: (segment: Segment, offset: number) => boolean;
  readonly #prefetcher: CompactionPrefetcher;
  /** Offset in the current source segment up to which records were prefetched into the CPU cache. */
  #prefetchedTo = 0;
  #sourceIndex = 0;
  #next: number = SEGMENT_HEADER_BYTES;
  /** Bytes already copied of the current record, if it is long enough to be copied in pieces. */
  #copiedRecordBytes = 0;

  /** `memory` is the buffer for the output segment, and must have at least `compactionOutputBytesMax(group)` bytes. */
  constructor(
    directory: KeyDirectory,
    group: readonly Segment[],
    id: number,
    generation: number,
    memory: Uint8Array,
    keepsPurged: () => boolean,
    mayDrop: (segment: Segment, offset: number) => boolean = () => false,
  ) {
    this.#mayDrop = mayDrop;
    this.#directory = directory;
    this.group = group;
    this.#keepsPurged = keepsPurged;
    this.#prefetcher = new CompactionPrefetcher(directory);
    this.output = beginCompactedSegment(id, generation, memory, group[0].firstLsn);
    this.output.touchedBytes = memory.byteLength;
    directory.segments.reserve(this.output);
  }

  /** Whether the output segment has no records. */
  get isEmpty(): boolean {
    return this.output.tail === COMPACTED_OVERHEAD_BYTES;
  }

  /**
   * Copies records for about `unitsMax` work units, or until `isOver` returns true. Returns true once all source
   * segments are done.
   */
  step(unitsMax: number, isOver: () => boolean): boolean {
    const { group } = this;
    const keepsPurged = this.#keepsPurged();
    let units = 0;
    let clockAt = WORK_UNITS_PER_CLOCK_CHECK;
    while (this.#sourceIndex < group.length) {
      const segment = group[this.#sourceIndex];
      while (this.#next < segment.tail) {
        if (units >= unitsMax) return false;
        if (units >= clockAt) {
          if (isOver()) return false;
          clockAt = units + WORK_UNITS_PER_CLOCK_CHECK;
        }
        units +=
          keepsPurged || this.#copiedRecordBytes > 0
            ? this.#copyOrSkipNextRecord(segment, keepsPurged)
            : this.#copyNextLiveRecord(segment);
      }
      this.#sourceIndex++;
      this.#next = SEGMENT_HEADER_BYTES;
      this.#prefetchedTo = 0;
    }
    return true;
  }

  /** Examines the next record and, if it must be kept, copies it or a piece of it. Returns the work units. */
  #copyOrSkipNextRecord(segment: Segment, keepsPurged: boolean): number {
    const offset = this.#next;
    if (this.#copiedRecordBytes === 0) verifyRecord(segment, offset);
    const fate =
      segment.kindAt(offset) === RecordKind.batchHeader
        ? CompactionFate.drop
        : this.#directory.compactionFateOf(segment, offset);
    const isErased = fate === CompactionFate.carry && this.#mayDrop(segment, offset);
    if (isErased || fate === CompactionFate.drop || (fate === CompactionFate.carry && !keepsPurged)) {
      this.#next += segment.recordSizeAt(offset);
      this.#copiedRecordBytes = 0;
      return 1;
    }
    return this.#copyRecordChunk(segment, offset, fate);
  }

  /** Jumps to the next live record and copies it, or a piece of it. Returns the work units. */
  #copyNextLiveRecord(segment: Segment): number {
    if (this.#next >= this.#prefetchedTo) this.#prefetchedTo = this.#prefetcher.prefetch(segment, this.#next);
    const unit = segment.findNextLiveBlock(this.#next);
    const units = 1 + (unit - this.#next) / SKIPPED_BYTES_PER_WORK_UNIT;
    if (unit === segment.tail) {
      this.#next = unit;
      return units;
    }
    const found = this.#prefetcher.confirmPrefetchedOffset(segment, unit);
    if (found !== 0) {
      const bytes = segment.recordSizeAt(found);
      if (bytes <= COPY_CHUNK_BYTES) return units + this.#verifyAndCopyRecord(segment, found, bytes);
    }
    const offset = this.#directory.liveRecordOffsetInBlock(segment, unit);
    if (offset === 0) throw damagedMemoryError(segment, unit);
    verifyRecord(segment, offset);
    this.#next = offset;
    return units + this.#copyRecordChunk(segment, offset, CompactionFate.move);
  }

  /** Verifies and copies, in one pass, a record that the index has just found. Hot path. */
  #verifyAndCopyRecord(segment: Segment, offset: number, bytes: number): number {
    const { output } = this;
    const { view } = segment;
    const to = output.tail;
    if (bytes < RECORD_HEADER_BYTES || bytes > output.capacity - to) throw damagedMemoryError(segment, offset);
    const lsnLow = recordLsnLow(view, offset);
    output.view.setInt32(to, lsnLow, true);
    for (let at = 8; at < RECORD_HEADER_BYTES; at += 4) {
      output.view.setInt32(to + at, view.getInt32(offset + at, true), true);
    }
    const body = bytes - RECORD_HEADER_BYTES;
    const content = copyAndHash(output.view, to + 8, view, offset + RECORD_HEADER_BYTES, body);
    const checksum = (content + recordSalt(segment.generation, offset, lsnLow)) >>> 0;
    if (checksum !== recordChecksum(view, offset)) throw damagedMemoryError(segment, offset);
    output.view.setInt32(to + 4, (content + recordSalt(output.generation, to, lsnLow)) | 0, true);
    output.tail += bytes;
    output.lastLsn = segment.lsnOf(lsnLow);
    this.#directory.relocateFoundRecord(segment, offset, output, to, bytes);
    this.#next = offset + bytes;
    return WORK_UNITS_PER_RECORD + bytes / COPIED_BYTES_PER_WORK_UNIT;
  }

  #copyRecordChunk(segment: Segment, offset: number, fate: number): number {
    const { output } = this;
    const size = segment.recordSizeAt(offset);
    // The output was sized from record lengths. If it overflows, a length had a flipped bit when it was subtracted.
    if (size > output.capacity - output.tail) throw damagedMemoryError(segment, offset);
    const bytes = Math.min(COPY_CHUNK_BYTES, size - this.#copiedRecordBytes);
    const from = offset + this.#copiedRecordBytes;
    copyBytes(
      output.bytes,
      output.view,
      output.tail + this.#copiedRecordBytes,
      segment.bytes,
      segment.view,
      from,
      bytes,
    );
    this.#copiedRecordBytes += bytes;
    if (this.#copiedRecordBytes === size) this.#finishRecordCopy(segment, offset, size, fate);
    return WORK_UNITS_PER_RECORD + bytes / COPIED_BYTES_PER_WORK_UNIT;
  }

  /** Completes the copy of a record: adjusts its checksum, and points the index to the copy if the record is live. */
  #finishRecordCopy(segment: Segment, offset: number, size: number, fate: number): void {
    const { output } = this;
    const to = output.tail;
    addCopiedRecord(output, segment, offset, size);
    if (fate === CompactionFate.move) this.#directory.relocate(segment, offset, output, to);
    else this.#directory.countUnindexedTombstone(output, to);
    this.#next += size;
    this.#copiedRecordBytes = 0;
  }
}

/** Upper bound on the size of the output from compacting these segments. */
export function compactionOutputBytesMax(group: readonly Segment[]): number {
  return group.reduce((sum, segment) => sum + segment.keptBytes, COMPACTED_OVERHEAD_BYTES);
}

export function workUnitsToCopy(records: number, bytes: number): number {
  return records * WORK_UNITS_PER_RECORD + bytes / COPIED_BYTES_PER_WORK_UNIT;
}
