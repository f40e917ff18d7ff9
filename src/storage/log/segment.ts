import { viewOf } from '@memdb/protocol';
import { kindOf, lengthOf, paddedRecordBytes, recordKindLength, recordLsnLow } from '../../model/record.js';
import type { DiskFile } from '../../ports/disk.js';
import { SEGMENT_HEADER_BYTES } from './segment-header.js';

/** One bit of the live bitmap covers 16 bytes. A record has at least 28, so no two begin in the same unit. */
const BYTES_PER_LIVENESS_BIT_LOG2 = 4;
const BYTES_PER_LIVENESS_WORD_LOG2: number = BYTES_PER_LIVENESS_BIT_LOG2 + 5;
export const BYTES_PER_LIVENESS_BIT: number = 1 << BYTES_PER_LIVENESS_BIT_LOG2;
/** The LSNs in one segment differ by less than this, because a record stores only their low 32 bits. */
export const SEGMENT_LSN_RANGE_MAX: number = 2 ** 32;

/** One segment of the append-only log. Its buffer in memory and its file hold the same bytes. */
export class Segment {
  readonly id: number;
  /**
   * A number that is new each time a file or buffer is reused. It is part of every record's checksum, so that stale
   * records do not verify.
   */
  readonly generation: number;
  bytes: Uint8Array;
  view: DataView;
  capacity: number;
  /** LSN of the segment's first record. While the segment is empty, `lastLsn` is one less than this. */
  readonly firstLsn: number;
  readonly firstLsnLow: number;
  lastLsn: number;
  /** Offset of the end of the segment's records, where the next one would be appended. */
  tail: number = SEGMENT_HEADER_BYTES;
  /** Offset up to which the segment is written to its file. `durableOffset` is how far it is synced. */
  writtenOffset = 0;
  durableOffset = 0;
  /** Offset of the header of the batch that is not written yet; 0 when there is none. */
  openHeader = 0;
  /** Offset of the closing header from a clean stop, which the next batch overwrites; 0 when there is none. */
  closingHeaderAt = 0;
  /** Whether the segment is closed to appends. */
  sealed = false;
  /** Number of snapshots that are reading this segment. While there are any, its memory and file are kept. */
  pins = 0;
  /** Total size of the segment's live records, those that the index points to. */
  liveBytes = 0;
  /** One bit for each 16 bytes, set if a live record begins there. Takes 1/128 of the segment's size. */
  readonly #live: Int32Array;
  headerBytes = 0;
  /**
   * Bytes of tombstones and expiring values that the index does not point to. Purged ones among them must be kept as
   * long as they hide an older version (docs/design/replication.md#purged-tombstones-stay-in-the-log).
   */
  tombstoneBytes = 0;
  expiringBytes = 0;
  /** Whether the segment holds a value that was already superseded by a newer one when it was appended. */
  hasLateVersion = false;
  /**
   * For a compacted segment, the log's last LSN when its compaction began. It holds no version that was superseded by
   * then.
   */
  cleanLsn = 0;
  /**
   * Whether this is a compacted segment whose file is not durable yet. Until it is, recovery reads the files of its
   * sources.
   */
  awaitsFile = false;
  /**
   * Whether the background scrub found the segment's file damaged, and it is not replaced yet. Compaction rewrites
   * such a segment first.
   */
  fileIsDamaged = false;
  /** The segment is being compacted. */
  isCompacting = false;
  /** Whether the segment was removed from the log. If so, its memory may have been reused. */
  retired = false;
  /** Bytes of the segment's buffer known to be resident in RAM. May exceed `tail`, as in a recycled buffer. */
  touchedBytes = 0;
  /**
   * The 32-bit log location of offset 0 of this segment: its slot in the `SegmentTable`, shifted into the upper bits.
   */
  locationBase = 0;
  file: DiskFile | undefined;
  /** Size of the file, and whether it is compressed. */
  fileBytes: number;
  compressed = false;

  constructor(id: number, generation: number, memory: Uint8Array, firstLsn: number) {
    this.id = id;
    this.generation = generation;
    this.bytes = memory;
    this.view = viewOf(memory);
    this.capacity = memory.byteLength;
    this.fileBytes = memory.byteLength;
    this.#live = new Int32Array((memory.byteLength >>> BYTES_PER_LIVENESS_WORD_LOG2) + 1);
    this.firstLsn = firstLsn;
    this.firstLsnLow = firstLsn >>> 0;
    this.lastLsn = firstLsn - 1;
  }

  /**
   * Moves the records to a buffer of their size, and returns the former one. A compacted segment is allocated for all that
   * it may have to keep, which includes every overwritten value with an expiry.
   */
  shrinkToFit(): Uint8Array {
    const former = this.bytes;
    this.bytes = former.slice(0, this.tail);
    this.view = viewOf(this.bytes);
    this.capacity = this.touchedBytes = this.fileBytes = this.tail;
    return former;
  }

  /** Marks the record of `bytes` at `offset` as live: the index points to it. Hot path. */
  markLive(offset: number, bytes: number): void {
    this.#live[offset >>> BYTES_PER_LIVENESS_WORD_LOG2] |= 1 << (offset >>> BYTES_PER_LIVENESS_BIT_LOG2);
    this.liveBytes += bytes;
  }

  /** Marks the record of `bytes` at `offset` as dead: the index no longer points to it. Hot path. */
  markDead(offset: number, bytes: number): void {
    this.#live[offset >>> BYTES_PER_LIVENESS_WORD_LOG2] &= ~(1 << (offset >>> BYTES_PER_LIVENESS_BIT_LOG2));
    this.liveBytes -= bytes;
  }

  /** The word of the live bitmap that covers `offset`. Hot path. */
  livenessBitmapWordAt(offset: number): number {
    return this.#live[offset >>> BYTES_PER_LIVENESS_WORD_LOG2];
  }

  markAllRecordsDead(): void {
    this.#live.fill(0);
    this.liveBytes = 0;
  }

  /**
   * Finds the next live record from offset `from` on, and returns its offset rounded down to 16 bytes; `tail` if there
   * is none. Reads only the liveness bitmap. Hot path.
   */
  findNextLiveBlock(from: number): number {
    const live = this.#live;
    let word = from >>> BYTES_PER_LIVENESS_WORD_LOG2;
    let bits = live[word] & (-1 << (from >>> BYTES_PER_LIVENESS_BIT_LOG2));
    while (bits === 0) {
      if (++word === live.length) return this.tail;
      bits = live[word];
    }
    return Math.min(this.tail, (word * 32 + 31 - Math.clz32(bits & -bits)) << BYTES_PER_LIVENESS_BIT_LOG2);
  }

  /** Whether compaction may have to keep records that are not in the index, because they hide older versions. */
  get mayHoldNeededTombstones(): boolean {
    return this.tombstoneBytes + this.expiringBytes > 0;
  }

  /** Upper bound on the bytes that compaction would keep. */
  get keptBytes(): number {
    return this.liveBytes + this.tombstoneBytes + this.expiringBytes;
  }

  /** Bytes of values, and of meta records, that the index does not point to. */
  get deadBytes(): number {
    const { tail, headerBytes, liveBytes, tombstoneBytes } = this;
    return Math.max(0, tail - SEGMENT_HEADER_BYTES - headerBytes - liveBytes - tombstoneBytes);
  }

  /** Memory of the live bitmap. */
  get livenessBitmapBytes(): number {
    return this.#live.byteLength;
  }

  /**
   * Expands the low 32 bits of an LSN, as a record stores them, to the full LSN. A segment spans fewer than 2^32 LSNs.
   */
  lsnOf(lsnLow: number): number {
    return this.firstLsn + ((lsnLow - this.firstLsnLow) >>> 0);
  }

  /** LSN of the record at `offset`. */
  lsnAt(offset: number): number {
    return this.lsnOf(recordLsnLow(this.view, offset));
  }

  /** `RecordKind` of the record at `offset`. */
  kindAt(offset: number): number {
    return kindOf(recordKindLength(this.view, offset));
  }

  /** Bytes of the record at `offset`, with padding. */
  recordSizeAt(offset: number): number {
    return paddedRecordBytes(lengthOf(recordKindLength(this.view, offset)));
  }
}
