import { strict as assert } from 'node:assert';
import type { Segment } from './segment.js';

/**
 * Width of a log location, the index's pointer to a record. It addresses 4-byte words, so the log is limited to 16 GiB.
 */
const LOCATION_BITS = 32;
/**
 * One slot of the segment table in this many, plus two, is reserved for compaction and recovery, which need a free
 * slot for their output.
 */
const RESERVED_SLOTS_DIVISOR = 64;

/** The most log segments that can exist at once, given the largest segment size (a power of two). */
export function maxSegmentCountFor(segmentBytesMax: number): number {
  return 2 ** (LOCATION_BITS - Math.log2(segmentBytesMax / 4));
}

/**
 * Turns (segment, offset) into a 32-bit location and back. The upper bits select a slot of this table, the lower ones
 * the word inside the segment. No record is at offset 0, so location 0 means "none". Locations are signed integers,
 * which the engine never boxes.
 */
export class SegmentTable {
  readonly shift: number;
  readonly #mask: number;
  readonly #slots: (Segment | undefined)[] = [];
  #slotsUsed = 0;
  /** All segments that records are read from, in the order of their LSNs: their ranges do not overlap. */
  ordered: Segment[] = [];
  readonly slotsMax: number;
  readonly segmentBytesMax: number;
  readonly #slotsToFill: number;

  /** Creates an empty table for segments of at most `segmentBytesMax`, which must be a power of two. */
  constructor(segmentBytesMax: number) {
    this.segmentBytesMax = segmentBytesMax;
    // `| 0` makes small integers. A floating-point result would be boxed, and unboxed at each lookup.
    this.shift = Math.log2(segmentBytesMax / 4) | 0;
    this.#mask = (2 ** this.shift - 1) | 0;
    this.slotsMax = maxSegmentCountFor(segmentBytesMax);
    this.#slotsToFill = this.slotsMax - 2 - Math.floor(this.slotsMax / RESERVED_SLOTS_DIVISOR);
  }

  /** Whether the table has a slot for another segment, counting the slots reserved for compaction and recovery. */
  get hasFreeSlot(): boolean {
    return this.#slotsUsed < this.slotsMax;
  }

  /** Whether another segment may be opened for appends. */
  get canOpenAnotherSegment(): boolean {
    return this.#slotsUsed < this.#slotsToFill;
  }

  /** Total capacity of the further segments that the table still allows to be opened for appends. */
  get unusedBytes(): number {
    return Math.max(0, this.#slotsToFill - this.#slotsUsed) * this.segmentBytesMax;
  }

  /** Bytes of all live records. */
  get liveBytes(): number {
    return this.#slots.reduce((sum, segment) => sum + (segment?.liveBytes ?? 0), 0);
  }

  /** Assigns the segment a slot in the table, and appends it to the log's ordered list of segments. */
  add(segment: Segment): void {
    this.reserve(segment);
    this.ordered.push(segment);
  }

  /**
   * Assigns the segment a slot, so that the index can point into it, without yet adding it to the ordered list of
   * segments.
   */
  reserve(segment: Segment): void {
    assert(this.hasFreeSlot, 'the segment table has a free slot');
    let slot = 0;
    while (this.#slots[slot] !== undefined) slot++;
    this.#slots[slot] = segment;
    this.#slotsUsed++;
    segment.locationBase = slot << this.shift;
  }

  /** Replaces consecutive segments by their compacted segment, or by nothing. */
  replace(group: readonly Segment[], compacted: Segment | undefined): void {
    const first = this.ordered.indexOf(group[0]);
    const found = this.ordered.slice(first, first + group.length);
    assert(first >= 0 && found.every((segment, index) => segment === group[index]), 'the segments follow each other');
    const before = this.ordered[first - 1];
    const after = this.ordered[first + group.length];
    if (compacted !== undefined) {
      assert(before === undefined || before.lastLsn < compacted.firstLsn, 'segments in the order of LSNs');
      assert(after === undefined || compacted.lastLsn < after.firstLsn, 'segments in the order of LSNs');
    }
    this.ordered = this.ordered.toSpliced(first, group.length, ...(compacted === undefined ? [] : [compacted]));
    for (const segment of group) this.release(segment);
  }

  remove(segment: Segment): void {
    this.ordered = this.ordered.filter((other) => other !== segment);
    this.release(segment);
  }

  /** Frees the segment's slot. No location may point into it any more. */
  release(segment: Segment): void {
    this.#slots[segment.locationBase >>> this.shift] = undefined;
    this.#slotsUsed--;
    segment.retired = true;
  }

  locationOf(segment: Segment, offset: number): number {
    return segment.locationBase | (offset >>> 2);
  }

  /** The segment that a 32-bit log location from the index points into. Hot path. */
  segmentAt(location: number): Segment {
    return this.#slots[location >>> this.shift] as Segment;
  }

  offsetAt(location: number): number {
    return (location & this.#mask) << 2;
  }
}
