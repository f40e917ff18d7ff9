import { RECORD_BYTES_MAX } from '../../model/record.js';
import { BATCH_HEADER_BYTES } from './batch-header.js';
import type { BufferPool } from './buffer-pool.js';
import type { LogWriter } from './log-writer.js';
import type { Admission } from './options.js';
import type { SealedFiles } from './sealed-files.js';
import { Segment } from './segment.js';
import { SEGMENT_HEADER_BYTES, segmentPath, writeSegmentHeader } from './segment-header.js';
import {
  BATCH_OVERHEAD_BYTES,
  largestRecordBytesFor,
  METADATA_RESERVE_BYTES,
  type SegmentSizes,
} from './segment-sizes.js';
import type { SegmentTable } from './segment-table.js';
import type { SegmentFilePreallocator } from './spare-files.js';
import { StorageError } from './storage-error.js';

/** The objects that manage the log's files. Absent with durability `none`. */
export interface LogFiles {
  /** Writes and syncs what is left, closes everything, then calls `done`. */
  readonly close: (done: (error?: Error) => void) => void;
  readonly supply: SegmentFilePreallocator;
  readonly writer: LogWriter;
  readonly sealed: SealedFiles;
}

export interface ActiveLogOptions {
  readonly segments: SegmentTable;
  /** The objects that manage the log's files; undefined with durability `none`. */
  readonly files: LogFiles | undefined;
  readonly pool: BufferPool;
  readonly sizes: SegmentSizes;
  /** The lowest LSN that a reader may still access by segment and offset. */
  readonly readLsn: () => number;
  /** Returns the number of keys in the index. A new segment's header stores it, so that recovery can size the index. */
  readonly keysHint: () => number;
  /** LSN of the last record in the log. */
  readonly lastLsn: number;
  /** The existing segment to keep appending to; undefined to start a new one after the segment `previous`. */
  readonly continued: Segment | undefined;
  readonly previous: { readonly id: number; readonly end: number };
}

/**
 * Owns the segment that takes appends, and rolls over to the next. Right after start-up the active segment may still
 * wait for its file, and takes only meta records meanwhile.
 */
export class ActiveLog {
  readonly #options: ActiveLogOptions;
  readonly #segments: SegmentTable;
  readonly #files: LogFiles | undefined;
  readonly #pool: BufferPool;
  /** Bytes of the largest record: it must fit into an empty segment, and its length into 28 bits. */
  readonly recordBytesMax: number;
  #nextId: number;
  /** Resident memory of all segments but the active one. */
  #sealedBytes = 0;
  active: Segment;
  lastLsn: number;
  /** The last LSN when segments last left the log. The records that supersede theirs lie up to it. */
  replacedAtLsn = 0;
  /** Number of snapshots that wait for a sync up to `replacedAtLsn`. Meanwhile no segment begins to leave the log. */
  pauses = 0;
  /** Called when a segment was sealed. */
  onSealed: (segment: Segment) => void = () => {};

  constructor(options: ActiveLogOptions) {
    const { segments, files, pool, lastLsn, previous, continued } = options;
    this.#options = options;
    this.#segments = segments;
    this.#files = files;
    this.#pool = pool;
    this.recordBytesMax = Math.min(RECORD_BYTES_MAX, largestRecordBytesFor(segments.segmentBytesMax));
    this.#nextId = previous.id + 1;
    this.lastLsn = lastLsn;
    for (const segment of segments.ordered) {
      if (segment !== continued) this.#sealedBytes += touchedBytes(segment);
    }
    this.active = continued ?? this.#openNextSegment(previous.id, previous.end, 0);
  }

  /** Resident (touched) memory of all segments, including the pool's spare buffers. */
  get touchedBytes(): number {
    return this.#sealedBytes + touchedBytes(this.active) + this.#pool.bytes;
  }

  /** Whether a record of `bytes`, padding included, can be appended now, and if not, why. Hot path. */
  admission(bytes: number): Admission {
    const { active } = this;
    const files = this.#files;
    // Such a record never fits. The configuration keeps values below this size.
    if (bytes > this.recordBytesMax) return 'memory-full';
    const needed = active.tail + BATCH_OVERHEAD_BYTES + bytes;
    if (files === undefined) {
      return needed <= active.capacity || this.#segments.canOpenAnotherSegment ? 'ok' : 'memory-full';
    }
    if (files.writer.full) return 'disk-full';
    if (active.file !== undefined) {
      if (needed + METADATA_RESERVE_BYTES <= active.capacity)
        return this.#checkDiskSpaceForFileGrowth(active.fileBytes, needed, bytes);
      if (files.supply.count > 0 && this.#segments.canOpenAnotherSegment) {
        return this.#checkDiskSpaceForFileGrowth(largestRecordBytesFor(files.supply.nextBytes), bytes, bytes);
      }
    }
    if (!this.#segments.canOpenAnotherSegment) return 'memory-full';
    return files.supply.full ? 'disk-full' : 'busy';
  }

  /**
   * Returns `disk-full` if a record would extend past the preallocated file and the disk has no space for the file to
   * grow.
   */
  #checkDiskSpaceForFileGrowth(fileBytes: number, end: number, bytes: number): Admission {
    const files = this.#files;
    if (files === undefined || end <= fileBytes) return 'ok';
    return files.supply.hasSpaceFor(files.writer.pendingFileGrowthBytes + bytes) ? 'ok' : 'disk-full';
  }

  /**
   * Whether the only preallocated log space left is that reserved for replication, so that client writes must be
   * refused. A client just retries, but refusing a peer's records delays the quorum of every write after them. Hot
   * path.
   */
  get hasOnlyReplicationReserveLeft(): boolean {
    if (this.#files === undefined) return false;
    const { supply, writer } = this.#files;
    return !supply.full && !writer.full && this.freeBytes + supply.readyBytes < supply.reservedBytes;
  }

  /** Whether a peer's records of `bytes` in total, of which the largest has `largest` bytes, can be appended. */
  admissionForPeerRecords(bytes: number, largest: number): Admission {
    if (this.#files === undefined) return this.admission(largest);
    const { supply } = this.#files;
    if (bytes <= this.recordBytesMax) return this.admission(bytes);
    const free =
      (this.#shouldRollOverOutgrownSegment() ? 0 : this.freeBytes) + supply.count * (this.recordBytesMax - largest);
    return bytes + largest <= free && this.#segments.canOpenAnotherSegment ? this.admission(largest) : 'busy';
  }

  /**
   * Returns the offset in `active` for the next record of `bytes`. Rolls over to a new segment if needed, and opens a
   * batch. Call `advancePastRecord` afterwards. When a peer's records are appended, `following` is the size of those
   * still to come, this one included. Hot path.
   */
  reserveRecordSpace(bytes: number, following: number = bytes): number {
    let segment = this.active;
    if (bytes > this.freeBytes || (segment.tail > segment.fileBytes && this.#shouldRollOverOutgrownSegment())) {
      segment = this.#rollToNextSegment(Math.max(bytes, Math.min(following, this.recordBytesMax)));
    }
    this.#files?.writer.openBatch(segment);
    return segment.tail;
  }

  /** Free space for records in the active segment. */
  get freeBytes(): number {
    const { active } = this;
    const header = active.openHeader === 0 ? BATCH_HEADER_BYTES : 0;
    return active.capacity - BATCH_HEADER_BYTES - header - active.tail;
  }

  /**
   * Accounts for a record of `bytes` (padded) written at the offset that `reserveRecordSpace` gave. Returns its LSN.
   * Hot path.
   */
  advancePastRecord(bytes: number): number {
    const { active } = this;
    const lsn = this.lastLsn + 1;
    this.lastLsn = lsn;
    active.tail += bytes;
    active.lastLsn = lsn;
    if (this.#files !== undefined) this.#files.writer.lastLsn = lsn;
    return lsn;
  }

  /**
   * Whether to roll over because the segment outgrew its preallocated file and another file is ready. Its own header
   * cannot record its new length, but the next segment's does, so recovery detects a truncated file.
   */
  #shouldRollOverOutgrownSegment(): boolean {
    const { active } = this;
    return active.tail > active.fileBytes && active.openHeader === 0 && this.#canOpenNextSegment();
  }

  /**
   * Rolls over if the active segment has outgrown its preallocated file, so that the next segment's header records its
   * length and recovery can detect truncation. Call before closing.
   */
  rollOverIfFileOutgrown(): void {
    if (this.active.tail > this.active.fileBytes && this.#canOpenNextSegment()) this.#rollToNextSegment(0);
  }

  /** Rolls over if the active segment's file is damaged, so that compaction can rewrite the segment. */
  rollOverIfFileDamaged(): void {
    if (this.#files !== undefined && this.active.fileIsDamaged) this.rollOver();
  }

  /**
   * Rolls over if the active segment's file was made for far more data than is left. A quiet log would keep it for ever,
   * with its memory and the files prepared after it. No file is spent while the disk has no room for the next.
   */
  rollOverIfOversized(): void {
    const { fileBytes } = this.active;
    if (!this.#options.sizes.isOversized(fileBytes)) return;
    const supply = this.#files?.supply;
    if (supply === undefined || (supply.count > 1 && supply.hasSpaceFor(fileBytes))) this.rollOver();
  }

  /** Seals the active segment early. Returns false if the next cannot be opened yet. */
  rollOver(): boolean {
    if (!this.#canOpenNextSegment() || (this.#files !== undefined && this.active.file === undefined)) return false;
    this.#rollToNextSegment(0);
    // The new segment's batch proves where the sealed file ends.
    this.#files?.writer.openBatch(this.active);
    this.#files?.writer.flush();
    return true;
  }

  #canOpenNextSegment(): boolean {
    return this.#segments.canOpenAnotherSegment && (this.#files === undefined || this.#files.supply.count > 0);
  }

  /** Attaches a preallocated file to the active segment if it has none yet, as happens right after start-up. */
  attachPreallocatedFile(): void {
    const { active } = this;
    const files = this.#files;
    if (files === undefined || active.file !== undefined) return;
    const prepared = files.supply.take();
    files.supply.refill();
    if (prepared === undefined) return;
    if (prepared.id !== active.id || prepared.bytes !== active.capacity) {
      throw new Error(`file ${prepared.id} came for segment ${active.id}`);
    }
    active.file = prepared.file;
    files.writer.resume();
  }

  #rollToNextSegment(bytes: number): Segment {
    const sealed = this.active;
    if (!this.#canOpenNextSegment() || bytes > this.recordBytesMax) {
      throw new StorageError('full', segmentPath(sealed.id), sealed.tail, `no space in the log for ${bytes} bytes`);
    }
    // Write an empty batch in two cases. A leftover closing header must be overwritten, so that the file ends where the
    // next one says. And a segment too small for its first record must still appear in the chain.
    if (sealed.closingHeaderAt === sealed.tail || sealed.tail === SEGMENT_HEADER_BYTES) {
      this.#files?.writer.openBatch(sealed);
    }
    this.#sealedBytes += touchedBytes(sealed);
    sealed.fileBytes = Math.max(sealed.fileBytes, sealed.tail);
    this.active = this.#openNextSegment(sealed.id, sealed.tail, bytes);
    this.#files?.writer.seal(sealed);
    this.#files?.sealed.add(sealed);
    this.#releaseDeadSegments();
    this.onSealed(sealed);
    this.#files?.supply.refill();
    return this.active;
  }

  /** Whether the segment can be compacted and released, because nothing writes to it or reads it by offset any more. */
  isCompactable(segment: Segment, readLsn: number): boolean {
    if (segment === this.active || segment.isCompacting || segment.pins > 0 || segment.lastLsn >= readLsn) return false;
    return this.#files === undefined || (segment.file === undefined && segment.durableOffset === segment.tail);
  }

  get readLsn(): number {
    return this.#options.readLsn();
  }

  /** Replaces consecutive segments by their compacted segment, which is complete in memory, or by nothing. */
  replace(group: readonly Segment[], compacted: Segment | undefined): void {
    this.#segments.replace(group, compacted);
    this.replacedAtLsn = this.lastLsn;
    for (const segment of group) {
      this.#sealedBytes -= touchedBytes(segment);
      this.#pool.release(segment.bytes);
    }
    if (compacted !== undefined) this.#sealedBytes += touchedBytes(compacted);
  }

  /**
   * Recycles the memory and files of segments with nothing to keep. Otherwise overwriting would always touch fresh
   * memory, which costs more than the write itself.
   *
   * Invariant: the index points to no released segment, and no reader uses one: its last LSN is below `readLsn`.
   */
  #releaseDeadSegments(): void {
    if (this.pauses > 0) return;
    const { readLsn } = this;
    const dead = this.#segments.ordered.filter(
      (segment) =>
        segment.keptBytes === 0 &&
        // The byte counts come from record lengths, where a bit may have flipped, so check the bitmap too.
        segment.findNextLiveBlock(SEGMENT_HEADER_BYTES) === segment.tail &&
        this.isCompactable(segment, readLsn),
    );
    if (dead.length === 0) return;
    for (const segment of dead) this.replace([segment], undefined);
    this.#files?.sealed.dropSegmentFiles(dead);
  }

  /** Opens the next segment, large enough for `bytes` of records. */
  #openNextSegment(previousId: number, previousEnd: number, bytes: number): Segment {
    const id = this.#files?.supply.nextPreparedFileId ?? this.#nextId++;
    const fileBytes = this.#files?.supply.nextBytes;
    const { sizes, keysHint } = this.#options;
    const wantedBytes =
      fileBytes === undefined ? sizes.bytesToFitRecord(bytes) : sizes.segmentBytesForExistingFile(fileBytes, bytes);
    const memory = this.#pool.take(wantedBytes);
    const segment = new Segment(id, id, memory.memory, this.lastLsn + 1);
    segment.fileBytes = fileBytes ?? segment.capacity;
    if (memory.recycled) segment.touchedBytes = segment.capacity;
    writeSegmentHeader(segment.view, {
      id,
      generation: segment.generation,
      firstLsn: segment.firstLsn,
      capacity: segment.fileBytes,
      previousId,
      previousEnd,
      keysHint: keysHint(),
    });
    segment.file = this.#files?.supply.take()?.file;
    this.#segments.add(segment);
    return segment;
  }
}

function touchedBytes(segment: Segment): number {
  return Math.max(segment.tail, segment.touchedBytes) + segment.livenessBitmapBytes;
}
