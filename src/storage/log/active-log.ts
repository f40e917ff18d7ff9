import { RECORD_BYTES_MAX } from '../../model/record.js';
import { BATCH_HEADER_BYTES } from './batch-header.js';
import type { BufferPool } from './buffer-pool.js';
import type { LogWriter } from './log-writer.js';
import type { Room } from './options.js';
import type { SealedFiles } from './sealed-files.js';
import { Segment } from './segment.js';
import { SEGMENT_HEADER_BYTES, segmentPath, writeSegmentHeader } from './segment-header.js';
import { BATCH_OVERHEAD_BYTES, META_RESERVE_BYTES, type SegmentSizes, usableBytes } from './segment-sizes.js';
import type { SegmentTable } from './segment-table.js';
import type { SegmentSupply } from './spare-files.js';
import { StorageError } from './storage-error.js';

/** Files behind the log: absent when nothing is durable. */
export interface LogFiles {
  readonly supply: SegmentSupply;
  readonly writer: LogWriter;
  readonly sealed: SealedFiles;
}

export interface ActiveLogOptions {
  readonly segments: SegmentTable;
  /** Undefined when nothing is durable. */
  readonly files: LogFiles | undefined;
  readonly pool: BufferPool;
  readonly sizes: SegmentSizes;
  /** The lowest LSN that somebody reads by its place. */
  readonly readLsn: () => number;
  /** Keys in the index, for the header of a new segment. */
  readonly keysHint: () => number;
  /** Where the log ends. */
  readonly lastLsn: number;
  /** The segment to go on in; undefined for a new one behind `previous`. */
  readonly continued: Segment | undefined;
  readonly previous: { readonly id: number; readonly end: number };
}

/**
 * The segment that takes appends, and its change to the next. Memory comes first: right after a start the active segment
 * may still wait for its file, and takes meta records meanwhile.
 */
export class ActiveLog {
  readonly #options: ActiveLogOptions;
  readonly #segments: SegmentTable;
  readonly #files: LogFiles | undefined;
  readonly #pool: BufferPool;
  /** The largest record: what an empty segment takes, and what 28 bits can say. */
  readonly #usableBytes: number;
  #nextId: number;
  /** Touched bytes of all segments but the active one. */
  #sealedBytes = 0;
  active: Segment;
  lastLsn: number;
  /** Called when a segment was sealed. */
  onSealed: (segment: Segment) => void = () => {};

  constructor(options: ActiveLogOptions) {
    const { segments, files, pool, sizes, lastLsn, previous, continued } = options;
    this.#options = options;
    this.#segments = segments;
    this.#files = files;
    this.#pool = pool;
    this.#usableBytes = Math.min(RECORD_BYTES_MAX, usableBytes(sizes.bytesMax));
    this.#nextId = previous.id + 1;
    this.lastLsn = lastLsn;
    for (const segment of segments.ordered) {
      if (segment !== continued) this.#sealedBytes += touchedBytes(segment);
    }
    this.active = continued ?? this.#open(previous.id, previous.end, 0);
  }

  /** Memory of the segments that was touched, spare buffers included. */
  get touchedBytes(): number {
    return this.#sealedBytes + touchedBytes(this.active) + this.#pool.bytes;
  }

  /** Whether `bytes`, padded, can be appended. Hot. */
  room(bytes: number): Room {
    const { active } = this;
    const files = this.#files;
    // The configuration keeps values below this: such a record never fits.
    if (bytes > this.#usableBytes) return 'memory-full';
    const needed = active.tail + BATCH_OVERHEAD_BYTES + bytes;
    if (files === undefined) {
      return needed <= active.capacity || this.#segments.mayGrow ? 'ok' : 'memory-full';
    }
    if (files.writer.full) return 'disk-full';
    if (active.file !== undefined) {
      if (needed + META_RESERVE_BYTES <= active.capacity) return this.#roomBeyond(active.fileBytes, needed, bytes);
      if (files.supply.count > 0 && this.#segments.mayGrow) {
        return this.#roomBeyond(usableBytes(files.supply.nextBytes), bytes, bytes);
      }
    }
    if (!this.#segments.mayGrow) return 'memory-full';
    return files.supply.full ? 'disk-full' : 'busy';
  }

  /** A record that ends behind its file makes it longer: it is refused while there is no space for that. */
  #roomBeyond(fileBytes: number, end: number, bytes: number): Room {
    const files = this.#files;
    if (files === undefined || end <= fileBytes) return 'ok';
    return files.supply.hasSpaceFor(files.writer.growingBytes + bytes) ? 'ok' : 'disk-full';
  }

  /**
   * Whether no more room is ready than what is kept for runs of other nodes. A client that is refused tries again; a run that is
   * refused holds up every write behind it on its way to a quorum. Hot.
   */
  get isScarce(): boolean {
    if (this.#files === undefined) return false;
    const { supply, writer } = this.#files;
    return !supply.full && !writer.full && this.freeBytes + supply.count * supply.nextBytes < supply.reservedBytes;
  }

  /** Whether records of `bytes` altogether, the largest of `largest`, can be appended one after the other. */
  roomForRun(bytes: number, largest: number): Room {
    if (this.#files === undefined) return this.room(largest);
    const { supply } = this.#files;
    if (bytes <= this.#usableBytes) return this.room(bytes);
    const free = (this.#mayLeaveOutgrown() ? 0 : this.freeBytes) + supply.count * (this.#usableBytes - largest);
    return bytes + largest <= free && this.#segments.mayGrow ? this.room(largest) : 'busy';
  }

  /**
   * Where the next `bytes` of records go in `active`, which may have become another segment by this call. Room for them
   * is certain, the batch has its header. `advance` follows. Of a run, `following` says how much is to come, this record
   * included. Hot.
   */
  place(bytes: number, following: number = bytes): number {
    let segment = this.active;
    if (bytes > this.freeBytes || (segment.tail > segment.fileBytes && this.#mayLeaveOutgrown())) {
      segment = this.#roll(Math.max(bytes, Math.min(following, this.#usableBytes)));
    }
    this.#files?.writer.openBatch(segment);
    return segment.tail;
  }

  /** Bytes of records that the active segment still takes. */
  get freeBytes(): number {
    const { active } = this;
    const header = active.openHeader === 0 ? BATCH_HEADER_BYTES : 0;
    return active.capacity - BATCH_HEADER_BYTES - header - active.tail;
  }

  /** One record of `bytes`, padded, was put at the place; returns its LSN. Hot. */
  advance(bytes: number): number {
    const { active } = this;
    const lsn = this.lastLsn + 1;
    this.lastLsn = lsn;
    active.tail += bytes;
    active.lastLsn = lsn;
    if (this.#files !== undefined) this.#files.writer.lastLsn = lsn;
    return lsn;
  }

  /**
   * A segment that outgrew its file holds one batch, if another file is ready: then the next segment proves where it ends,
   * and a file that was cut off is known for damaged, although its header cannot say how long it became.
   */
  #mayLeaveOutgrown(): boolean {
    const { active } = this;
    return active.tail > active.fileBytes && active.openHeader === 0 && this.#isNextReady();
  }

  /** Before the end: as `#mayLeaveOutgrown` says, for what was appended last. */
  leaveOutgrown(): void {
    if (this.active.tail > this.active.fileBytes && this.#isNextReady()) this.#roll(0);
  }

  /** The file of the active segment may be damaged. Then appends go to another one, so that compaction can copy the segment. */
  leaveDamaged(): void {
    if (this.#files === undefined || !this.active.fileIsDamaged || !this.#isNextReady()) return;
    this.#roll(0);
    // It proves where the damaged file ends.
    this.#files.writer.openBatch(this.active);
    this.#files.writer.flush();
  }

  #isNextReady(): boolean {
    return this.#segments.mayGrow && (this.#files === undefined || this.#files.supply.count > 0);
  }

  /** Gives the active segment the file that it waits for. */
  attachFile(): void {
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

  #roll(bytes: number): Segment {
    const sealed = this.active;
    if (!this.#isNextReady() || bytes > this.#usableBytes) {
      throw new StorageError('full', segmentPath(sealed.id), sealed.tail, `no room in the log for ${bytes} bytes`);
    }
    // The file must end where the next one says that it does: not behind a header that nothing took the place of. And it must
    // be in the chain, though the first record was too large for it and nothing was ever written.
    if (sealed.closingHeaderAt === sealed.tail || sealed.tail === SEGMENT_HEADER_BYTES) {
      this.#files?.writer.openBatch(sealed);
    }
    this.#sealedBytes += touchedBytes(sealed);
    sealed.fileBytes = Math.max(sealed.fileBytes, sealed.tail);
    this.active = this.#open(sealed.id, sealed.tail, bytes);
    this.#files?.writer.seal(sealed);
    this.#files?.sealed.add(sealed);
    this.#releaseDead();
    this.onSealed(sealed);
    this.#files?.supply.refill();
    return this.active;
  }

  /** Whether nobody writes this segment or reads it by its place any more: it can be copied and left behind. */
  isAtRest(segment: Segment, readLsn: number): boolean {
    if (segment === this.active || segment.leaving || segment.pins > 0 || segment.lastLsn >= readLsn) return false;
    return this.#files === undefined || (segment.file === undefined && segment.durableOffset === segment.tail);
  }

  /** The lowest LSN that somebody reads by its place. */
  get readLsn(): number {
    return this.#options.readLsn();
  }

  /** A copy, complete in memory, takes the place of segments that follow each other; without one nothing is left of them. */
  replace(group: readonly Segment[], copy: Segment | undefined): void {
    this.#segments.replace(group, copy);
    for (const segment of group) {
      this.#sealedBytes -= touchedBytes(segment);
      this.#pool.give(segment.bytes);
    }
    if (copy !== undefined) this.#sealedBytes += touchedBytes(copy);
  }

  /**
   * Takes the memory of segments in which nothing is newest any more, for segments to come: without that, overwriting
   * always touches fresh memory, which costs more than the write itself. Their files go the same way.
   *
   * Invariant: the index points to no released segment, and nobody reads one: its last LSN is below `readLsn`.
   */
  #releaseDead(): void {
    const { readLsn } = this;
    const dead = this.#segments.ordered.filter(
      (segment) =>
        segment.keptBytes === 0 &&
        // Bytes are counted by lengths, in which a bit may have flipped.
        segment.nextLive(SEGMENT_HEADER_BYTES) === segment.tail &&
        this.isAtRest(segment, readLsn),
    );
    if (dead.length === 0) return;
    for (const segment of dead) this.replace([segment], undefined);
    this.#files?.sealed.drop(dead);
  }

  /** The next segment, for `bytes` of records. */
  #open(previousId: number, previousEnd: number, bytes: number): Segment {
    const id = this.#files?.supply.nextReadyId ?? this.#nextId++;
    const fileBytes = this.#files?.supply.nextBytes;
    const { sizes, keysHint } = this.#options;
    const wantedBytes = fileBytes === undefined ? sizes.bytesFor(bytes) : sizes.bytesIn(fileBytes, bytes);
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
  return Math.max(segment.tail, segment.touchedBytes) + segment.liveMapBytes;
}
