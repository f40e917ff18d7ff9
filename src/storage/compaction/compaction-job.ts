import { copyBytes } from '@memdb/protocol';
import { copyHashed } from '../../model/content-hash.js';
import { RECORD_HEADER_BYTES, RecordKind, recordChecksum, recordLsnLow, recordSalt } from '../../model/record.js';
import { Fate, type KeyDirectory } from '../index/key-directory.js';
import { addCopiedRecord, beginCompactedSegment, COMPACTED_OVERHEAD_BYTES } from '../log/compacted-segment.js';
import type { Segment } from '../log/segment.js';
import { SEGMENT_HEADER_BYTES } from '../log/segment-header.js';
import { damagedMemory, verifyRecord } from '../log/verify-record.js';
import { CompactionPrefetcher } from './compaction-prefetcher.js';

/**
 * Work units per slice. Skipping a record costs 1; copying one costs 3, plus 1 per KiB. A unit takes about 100 ns on
 * the reference machine. On a slower one, the clock ends the slice early.
 */
export const SLICE_UNITS = 3000;
const UNITS_PER_CLOCK_CHECK = 250;
const UNITS_PER_RECORD = 3;
const UNIT_BYTES = 1024;
/** Dead records are skipped by the live bitmap, without being read. */
const SKIPPED_BYTES_PER_UNIT = 8192;
/** A long record is copied in pieces. */
const PIECE_BYTES: number = 256 * 1024;

/**
 * One compaction: copies the records to keep from consecutive segments into an output segment, in slices. The index is
 * updated record by record, so reads work throughout.
 *
 * Invariant: LSNs, stamps and contents do not change, and records stay in LSN order.
 */
export class CompactionJob {
  readonly group: readonly Segment[];
  /** The output. Has a slot in the segment table from the start, but joins `ordered` only when it is complete. */
  readonly output: Segment;
  readonly #directory: KeyDirectory;
  /** Whether purged versions may still hide older ones. */
  readonly #keepsPurged: () => boolean;
  readonly #prefetcher: CompactionPrefetcher;
  /** Offset up to which records were prefetched. */
  #prefetchedTo = 0;
  #index = 0;
  #next: number = SEGMENT_HEADER_BYTES;
  /** Bytes of the record at `#next` that were copied already. */
  #piece = 0;

  /** `memory`: at least `outputBytesMax(group)`. */
  constructor(
    directory: KeyDirectory,
    group: readonly Segment[],
    id: number,
    generation: number,
    memory: Uint8Array,
    keepsPurged: () => boolean,
  ) {
    this.#directory = directory;
    this.group = group;
    this.#keepsPurged = keepsPurged;
    this.#prefetcher = new CompactionPrefetcher(directory);
    this.output = beginCompactedSegment(id, generation, memory, group[0].firstLsn);
    this.output.touchedBytes = memory.byteLength;
    directory.segments.reserve(this.output);
  }

  /** Whether nothing was kept. */
  get isEmpty(): boolean {
    return this.output.tail === COMPACTED_OVERHEAD_BYTES;
  }

  /** Does about `unitsMax` of work, or less if `isOver` says so. True when the output is ready for `sealCompactedSegment`. */
  step(unitsMax: number, isOver: () => boolean): boolean {
    const { group } = this;
    const keepsPurged = this.#keepsPurged();
    let units = 0;
    let clockAt = UNITS_PER_CLOCK_CHECK;
    while (this.#index < group.length) {
      const segment = group[this.#index];
      while (this.#next < segment.tail) {
        if (units >= unitsMax) return false;
        if (units >= clockAt) {
          if (isOver()) return false;
          clockAt = units + UNITS_PER_CLOCK_CHECK;
        }
        units += keepsPurged || this.#piece > 0 ? this.#examineNext(segment, keepsPurged) : this.#copyNextLive(segment);
      }
      this.#index++;
      this.#next = SEGMENT_HEADER_BYTES;
      this.#prefetchedTo = 0;
    }
    return true;
  }

  /** Examines the next record and, if it must be kept, copies it or a piece of it. Returns the work units. */
  #examineNext(segment: Segment, keepsPurged: boolean): number {
    const offset = this.#next;
    if (this.#piece === 0) verifyRecord(segment, offset);
    const fate = segment.kindAt(offset) === RecordKind.batchHeader ? Fate.drop : this.#directory.fate(segment, offset);
    if (fate === Fate.drop || (fate === Fate.carry && !keepsPurged)) {
      this.#next += segment.sizeAt(offset);
      this.#piece = 0;
      return 1;
    }
    return this.#copyPiece(segment, offset, fate);
  }

  /** Jumps to the next live record and copies it, or a piece of it. Returns the work units. */
  #copyNextLive(segment: Segment): number {
    if (this.#next >= this.#prefetchedTo) this.#prefetchedTo = this.#prefetcher.prefetch(segment, this.#next);
    const unit = segment.nextLive(this.#next);
    const units = 1 + (unit - this.#next) / SKIPPED_BYTES_PER_UNIT;
    if (unit === segment.tail) {
      this.#next = unit;
      return units;
    }
    const found = this.#prefetcher.confirmedOffset(segment, unit);
    if (found !== 0) {
      const bytes = segment.sizeAt(found);
      if (bytes <= PIECE_BYTES) return units + this.#verifyAndCopy(segment, found, bytes);
    }
    const offset = this.#directory.liveAt(segment, unit);
    if (offset === 0) throw damagedMemory(segment, unit);
    verifyRecord(segment, offset);
    this.#next = offset;
    return units + this.#copyPiece(segment, offset, Fate.move);
  }

  /** Verifies and copies, in one pass, a record that the index has just found. Hot path. */
  #verifyAndCopy(segment: Segment, offset: number, bytes: number): number {
    const { output } = this;
    const { view } = segment;
    const to = output.tail;
    if (bytes < RECORD_HEADER_BYTES || bytes > output.capacity - to) throw damagedMemory(segment, offset);
    const lsnLow = recordLsnLow(view, offset);
    output.view.setInt32(to, lsnLow, true);
    for (let at = 8; at < RECORD_HEADER_BYTES; at += 4) {
      output.view.setInt32(to + at, view.getInt32(offset + at, true), true);
    }
    const body = bytes - RECORD_HEADER_BYTES;
    const content = copyHashed(output.view, to + 8, view, offset + RECORD_HEADER_BYTES, body);
    const checksum = (content + recordSalt(segment.generation, offset, lsnLow)) >>> 0;
    if (checksum !== recordChecksum(view, offset)) throw damagedMemory(segment, offset);
    output.view.setInt32(to + 4, (content + recordSalt(output.generation, to, lsnLow)) | 0, true);
    output.tail += bytes;
    output.lastLsn = segment.lsnOf(lsnLow);
    this.#directory.relocateFound(segment, offset, output, to, bytes);
    this.#next = offset + bytes;
    return UNITS_PER_RECORD + bytes / UNIT_BYTES;
  }

  #copyPiece(segment: Segment, offset: number, fate: number): number {
    const { output } = this;
    const size = segment.sizeAt(offset);
    // The output was sized from record lengths. If it overflows, a length had a flipped bit when it was subtracted.
    if (size > output.capacity - output.tail) throw damagedMemory(segment, offset);
    const bytes = Math.min(PIECE_BYTES, size - this.#piece);
    const from = offset + this.#piece;
    copyBytes(output.bytes, output.view, output.tail + this.#piece, segment.bytes, segment.view, from, bytes);
    this.#piece += bytes;
    if (this.#piece === size) this.#finishRecord(segment, offset, size, fate);
    return UNITS_PER_RECORD + bytes / UNIT_BYTES;
  }

  /** Finishes a record whose bytes are all in the output. */
  #finishRecord(segment: Segment, offset: number, size: number, fate: number): void {
    const { output } = this;
    const to = output.tail;
    addCopiedRecord(output, segment, offset, size);
    if (fate === Fate.move) this.#directory.relocate(segment, offset, output, to);
    else this.#directory.noteHiding(output, to);
    this.#next += size;
    this.#piece = 0;
  }
}

/** Upper bound on the size of the output from compacting these segments. */
export function outputBytesMax(group: readonly Segment[]): number {
  return group.reduce((sum, segment) => sum + segment.keptBytes, COMPACTED_OVERHEAD_BYTES);
}
