import { copyBytes } from '@memdb/protocol';
import { copyHashed } from '../../model/content-hash.js';
import { RECORD_HEADER_BYTES, RecordKind, recordChecksum, recordLsnLow, recordSalt } from '../../model/record.js';
import { Fate, type KeyDirectory } from '../index/key-directory.js';
import { addCopiedRecord, beginCopy, COPY_OVERHEAD_BYTES } from '../log/copied-segment.js';
import type { Segment } from '../log/segment.js';
import { SEGMENT_HEADER_BYTES } from '../log/segment-header.js';
import { damagedMemory, verifyRecord } from '../log/verify-record.js';
import { CopyLookahead } from './copy-lookahead.js';

/**
 * Work units per slice. Skipping a record costs 1; copying one costs 3, plus 1 per KiB. A unit takes about 100 ns on
 * the reference machine. On a slower one, the clock ends the slice early.
 */
export const SLICE_UNITS = 3000;
const CLOCK_UNITS = 250;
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
export class SegmentCopy {
  readonly group: readonly Segment[];
  /** The output. Has a slot in the segment table from the start, but joins `ordered` only when it is complete. */
  readonly copy: Segment;
  readonly #directory: KeyDirectory;
  /** Whether purged versions may still hide older ones. */
  readonly #carries: () => boolean;
  readonly #lookahead: CopyLookahead;
  /** Offset up to which records were prefetched. */
  #aheadTo = 0;
  #index = 0;
  #next: number = SEGMENT_HEADER_BYTES;
  /** Bytes of the record at `#next` that were copied already. */
  #piece = 0;

  /** `memory`: at least `copyBytesMax(group)`. */
  constructor(
    directory: KeyDirectory,
    group: readonly Segment[],
    id: number,
    generation: number,
    memory: Uint8Array,
    carries: () => boolean,
  ) {
    this.#directory = directory;
    this.group = group;
    this.#carries = carries;
    this.#lookahead = new CopyLookahead(directory);
    this.copy = beginCopy(id, generation, memory, group[0].firstLsn);
    this.copy.touchedBytes = memory.byteLength;
    directory.segments.reserve(this.copy);
  }

  /** Whether nothing was kept. */
  get isEmpty(): boolean {
    return this.copy.tail === COPY_OVERHEAD_BYTES;
  }

  /** Does about `unitsMax` of work, or less if `isOver` says so. True when the output is ready for `sealCopy`. */
  step(unitsMax: number, isOver: () => boolean): boolean {
    const { group } = this;
    const carries = this.#carries();
    let units = 0;
    let clockAt = CLOCK_UNITS;
    while (this.#index < group.length) {
      const segment = group[this.#index];
      while (this.#next < segment.tail) {
        if (units >= unitsMax) return false;
        if (units >= clockAt) {
          if (isOver()) return false;
          clockAt = units + CLOCK_UNITS;
        }
        units += carries || this.#piece > 0 ? this.#pass(segment, carries) : this.#hop(segment);
      }
      this.#index++;
      this.#next = SEGMENT_HEADER_BYTES;
      this.#aheadTo = 0;
    }
    return true;
  }

  /** Examines the next record and, if it must be kept, copies it or a piece of it. Returns the work units. */
  #pass(segment: Segment, carries: boolean): number {
    const offset = this.#next;
    if (this.#piece === 0) verifyRecord(segment, offset);
    const fate = segment.kindAt(offset) === RecordKind.batchHeader ? Fate.drop : this.#directory.fate(segment, offset);
    if (fate === Fate.drop || (fate === Fate.carry && !carries)) {
      this.#next += segment.sizeAt(offset);
      this.#piece = 0;
      return 1;
    }
    return this.#move(segment, offset, fate);
  }

  /** Jumps to the next live record and copies it, or a piece of it. Returns the work units. */
  #hop(segment: Segment): number {
    if (this.#next >= this.#aheadTo) this.#aheadTo = this.#lookahead.look(segment, this.#next);
    const unit = segment.nextLive(this.#next);
    const units = 1 + (unit - this.#next) / SKIPPED_BYTES_PER_UNIT;
    if (unit === segment.tail) {
      this.#next = unit;
      return units;
    }
    const found = this.#lookahead.found(segment, unit);
    if (found !== 0) {
      const bytes = segment.sizeAt(found);
      if (bytes <= PIECE_BYTES) return units + this.#take(segment, found, bytes);
    }
    const offset = this.#directory.liveAt(segment, unit);
    if (offset === 0) throw damagedMemory(segment, unit);
    verifyRecord(segment, offset);
    this.#next = offset;
    return units + this.#move(segment, offset, Fate.move);
  }

  /** Verifies and copies, in one pass, a record that the index has just found. Hot. */
  #take(segment: Segment, offset: number, bytes: number): number {
    const { copy } = this;
    const { view } = segment;
    const to = copy.tail;
    if (bytes < RECORD_HEADER_BYTES || bytes > copy.capacity - to) throw damagedMemory(segment, offset);
    const lsnLow = recordLsnLow(view, offset);
    copy.view.setInt32(to, lsnLow, true);
    for (let at = 8; at < RECORD_HEADER_BYTES; at += 4) {
      copy.view.setInt32(to + at, view.getInt32(offset + at, true), true);
    }
    const body = bytes - RECORD_HEADER_BYTES;
    const content = copyHashed(copy.view, to + 8, view, offset + RECORD_HEADER_BYTES, body);
    const checksum = (content + recordSalt(segment.generation, offset, lsnLow)) >>> 0;
    if (checksum !== recordChecksum(view, offset)) throw damagedMemory(segment, offset);
    copy.view.setInt32(to + 4, (content + recordSalt(copy.generation, to, lsnLow)) | 0, true);
    copy.tail += bytes;
    copy.lastLsn = segment.lsnOf(lsnLow);
    this.#directory.relocateFound(segment, offset, copy, to, bytes);
    this.#next = offset + bytes;
    return UNITS_PER_RECORD + bytes / UNIT_BYTES;
  }

  #move(segment: Segment, offset: number, fate: number): number {
    const { copy } = this;
    const size = segment.sizeAt(offset);
    // The output was sized from record lengths. If it overflows, a length had a flipped bit when it was subtracted.
    if (size > copy.capacity - copy.tail) throw damagedMemory(segment, offset);
    const bytes = Math.min(PIECE_BYTES, size - this.#piece);
    const from = offset + this.#piece;
    copyBytes(copy.bytes, copy.view, copy.tail + this.#piece, segment.bytes, segment.view, from, bytes);
    this.#piece += bytes;
    if (this.#piece === size) this.#settle(segment, offset, size, fate);
    return UNITS_PER_RECORD + bytes / UNIT_BYTES;
  }

  /** Finishes a record whose bytes are all in the output. */
  #settle(segment: Segment, offset: number, size: number, fate: number): void {
    const { copy } = this;
    const to = copy.tail;
    addCopiedRecord(copy, segment, offset, size);
    if (fate === Fate.move) this.#directory.relocate(segment, offset, copy, to);
    else this.#directory.noteHiding(copy, to);
    this.#next += size;
    this.#piece = 0;
  }
}

/** Upper bound on the size of the output from compacting these segments. */
export function copyBytesMax(group: readonly Segment[]): number {
  return group.reduce((sum, segment) => sum + segment.keptBytes, COPY_OVERHEAD_BYTES);
}
