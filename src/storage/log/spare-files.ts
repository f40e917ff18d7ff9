import type { Disk, DiskError, DiskFile } from '../../ports/disk.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { segmentPath } from './segment-header.js';
import type { SegmentSizes } from './segment-sizes.js';

/** A durable file, zeroed or recycled, that waits to become a segment. */
export interface PreparedFile {
  readonly id: number;
  readonly file: DiskFile;
  readonly bytes: number;
}

/** The file of a released segment, kept for recycling. */
interface SpareFile {
  readonly id: number;
  readonly bytes: number;
}

export interface SegmentFilePreallocatorOptions {
  readonly disk: Disk;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  readonly sizes: SegmentSizes;
  /** The id of the next file to be made. */
  readonly nextId: number;
  readonly prepared: PreparedFile[];
  /**
   * Whether compaction will soon free files for reuse. If so, no new file is created while at least half of the wanted
   * space is ready.
   */
  readonly expectsSpare: () => boolean;
  readonly onReady: () => void;
  readonly onFatal: (error: Error) => void;
}

/**
 * Minimum number of preallocated files kept ready. While one file fills at disk speed, the next must exist and another
 * be in preparation.
 */
const PREALLOCATED_FILES_MIN = 2;
/**
 * Preallocated file space kept ready while segments are below their largest size: 6 MiB for client writes, enough for
 * a disk stall of 0.1 s at 60 MB/s, and 3 MiB for records from other nodes.
 */
const PREALLOCATED_BYTES_MIN: number = 9 * 1024 * 1024;
/**
 * One part in this many of the preallocated space is reserved for records from other nodes, whose writes are already
 * in flight.
 */
const REPLICATION_RESERVE_DIVISOR = 3;
/** Maximum number of released segment files kept for reuse, beyond those needed to have enough files ready. */
const SPARE_FILES_MAX = 1;
/**
 * Extra disk space that a file system may need when a file grows, for rounding up to blocks and for its own metadata.
 */
const FILE_GROWTH_MARGIN_BYTES: number = 64 * 1024;
/** First and longest delay before a full disk is tried again. The delay doubles. */
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 2000;

/**
 * Prepares the files of future segments, one at a time, and retries when the disk is full. It renames the file of a
 * released segment if it can, which is far cheaper than writing zeros. The old records in it are harmless, since their
 * checksums do not match in the new segment.
 */
export class SegmentFilePreallocator {
  readonly #options: SegmentFilePreallocatorOptions;
  readonly #ready: PreparedFile[];
  readonly #spare: SpareFile[] = [];
  #nextId: number;
  /** Size of the next file, fixed once it is being made or `nextBytes` has reported it. */
  #pendingBytes: number | undefined;
  #preparing = false;
  #retryMs: number = RETRY_MS_MIN;
  #retryTimer: Timer | undefined;
  #closed = false;
  #recycles = true;
  #removals = 0;
  /** Number of running disk operations. */
  #runningDiskOperations = 0;
  #onIdle: (() => void) | undefined;
  readonly #made: Counter;
  readonly #recycled: Counter;
  /** Total size of the preallocated files. Their sizes differ, since data and settings change. */
  readyBytes: number;
  /** Whether the last attempt to preallocate a file failed because the disk was full. */
  full = false;
  /** Called each time that preallocating a file fails because the disk is full. */
  onFull: (() => void) | undefined;

  constructor(options: SegmentFilePreallocatorOptions) {
    this.#options = options;
    this.#ready = options.prepared;
    this.readyBytes = options.prepared.reduce((sum, { bytes }) => sum + bytes, 0);
    this.#nextId = options.nextId;
    this.reservedBytes =
      Math.min(PREALLOCATED_BYTES_MIN, PREALLOCATED_FILES_MIN * options.sizes.bytesMax) / REPLICATION_RESERVE_DIVISOR;
    const { telemetry } = options;
    this.#made = telemetry.counter('log_files_made_total', 'Files of log segments made of zeros.');
    this.#recycled = telemetry.counter('log_files_recycled_total', 'Files of log segments used again.');
  }

  get count(): number {
    return this.#ready.length;
  }

  /** The id of the file that `take` will give next, whether it is ready or not. */
  get nextPreparedFileId(): number {
    return this.#ready.length > 0 ? this.#ready[0].id : this.#nextId;
  }

  /** Size of the file that the next segment will get, whether that file is ready or not. */
  get nextBytes(): number {
    if (this.#ready.length > 0) return this.#ready[0].bytes;
    this.#pendingBytes ??= this.#options.sizes.bytes;
    return this.#pendingBytes;
  }

  /** Total size of the preallocated files and of the released files kept for reuse. */
  get bytes(): number {
    return this.#spare.reduce((sum, { bytes }) => sum + bytes, this.readyBytes);
  }

  /** Whether the disk has space for files to grow by `bytes`. */
  hasSpaceFor(bytes: number): boolean {
    return this.#options.disk.freeBytes() >= bytes + FILE_GROWTH_MARGIN_BYTES;
  }

  /** Whether a released segment's file of this size is worth keeping for reuse. */
  wantsFileForReuse(bytes: number): boolean {
    if (this.#closed || !this.#recycles || bytes !== this.#options.sizes.bytes) return false;
    return this.bytes < this.#wantedReadyBytes() + SPARE_FILES_MAX * bytes;
  }

  /** Removes the files that wait for reuse, and takes no more. Returns the id from which on all files are made of zeros. */
  stopRecycling(): number {
    this.#recycles = false;
    this.#takeReusableFile(0);
    return this.#nextId + Number(this.#preparing);
  }

  resumeRecycling(): void {
    this.#recycles = true;
  }

  get isRemovingFiles(): boolean {
    return this.#removals !== 0;
  }

  /** Takes over a released segment's file, which no manifest lists. Call `refill` afterwards. */
  addSpareFile(id: number, bytes: number): void {
    this.#spare.push({ id, bytes });
    if (this.#retryTimer === undefined) return;
    this.#options.timers.stop(this.#retryTimer);
    this.#retryTimer = undefined;
    this.#prepareNextFile();
  }

  /** Removes and returns the oldest preallocated file; undefined if none is ready. Call `refill` afterwards. */
  take(): PreparedFile | undefined {
    const prepared = this.#ready.shift();
    this.readyBytes -= prepared?.bytes ?? 0;
    return prepared;
  }

  /** Bytes of preallocated space reserved for records from other nodes. Client writes may not use them. */
  readonly reservedBytes: number;

  #wantedReadyBytes(): number {
    return Math.max(
      PREALLOCATED_FILES_MIN * this.#options.sizes.bytes,
      this.reservedBytes * REPLICATION_RESERVE_DIVISOR,
    );
  }

  /** Prepares another file if too little space is ready. */
  refill(): void {
    if (this.#preparing || this.#closed) return;
    const wantedBytes = this.#wantedReadyBytes();
    if (this.readyBytes >= wantedBytes && this.#ready.length >= PREALLOCATED_FILES_MIN) return;
    const urgent = this.readyBytes < wantedBytes / 2;
    if (!urgent && this.#spare.length === 0 && this.#options.expectsSpare()) return;
    this.#preparing = true;
    this.#prepareNextFile();
  }

  /**
   * Stops starting disk operations, and calls `done` once the running ones have ended, so that none disturbs the next
   * process.
   */
  close(done: () => void): void {
    this.#closed = true;
    if (this.#retryTimer !== undefined) this.#options.timers.stop(this.#retryTimer);
    for (const { file } of this.#ready) file.close();
    this.#ready.length = 0;
    this.readyBytes = 0;
    if (this.#runningDiskOperations > 0) this.#onIdle = done;
    else done();
  }

  #prepareNextFile(): void {
    const { disk, sizes } = this.#options;
    const id = this.#nextId;
    const path = segmentPath(id);
    this.#pendingBytes ??= sizes.bytes;
    const bytes = this.#pendingBytes;
    const spare = this.#takeReusableFile(bytes);
    this.#runningDiskOperations++;
    const prepared = (error?: DiskError): void => {
      if (!this.#endDiskOperation()) return;
      if (error === undefined) {
        (spare === undefined ? this.#made : this.#recycled).value++;
        this.#onFilePrepared(id, bytes);
      } else if (error.kind === 'full') {
        if (spare !== undefined) this.#spare.push(spare);
        this.#retryPreallocationLater(path, error);
      } else {
        this.#options.onFatal(error);
      }
    };
    if (spare === undefined) disk.preallocate(path, bytes, prepared);
    else disk.rename(segmentPath(spare.id), path, prepared);
  }

  /** Takes a reusable file of this size from the queue, and deletes the files of other sizes ahead of it. */
  #takeReusableFile(bytes: number): SpareFile | undefined {
    while (this.#spare.length > 0) {
      const spare = this.#spare.shift() as SpareFile;
      if (spare.bytes === bytes) return spare;
      this.#runningDiskOperations++;
      this.#removals++;
      this.#options.disk.removeLater(segmentPath(spare.id), (error) => {
        this.#removals--;
        if (this.#endDiskOperation() && error !== undefined) this.#options.onFatal(error);
      });
    }
    return undefined;
  }

  #onFilePrepared(id: number, bytes: number): void {
    if (this.full) {
      this.full = false;
      this.#retryMs = RETRY_MS_MIN;
      this.#options.telemetry.log('info', 'disk-space-back', { message: 'There is space for a log segment again.' });
    }
    let file: DiskFile;
    try {
      file = this.#options.disk.open(segmentPath(id));
    } catch (error) {
      this.#options.onFatal(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    this.#ready.push({ id, file, bytes });
    this.readyBytes += bytes;
    this.#nextId = id + 1;
    this.#pendingBytes = undefined;
    this.#preparing = false;
    this.refill();
    this.#options.onReady();
  }

  #retryPreallocationLater(path: string, error: Error): void {
    const { disk, timers, telemetry } = this.#options;
    if (!this.full) telemetry.log('warn', 'disk-full', { message: `No space for a log segment: ${error.message}` });
    this.full = true;
    disk.remove(path);
    this.#retryTimer = timers.start(this.#retryMs, () => {
      this.#retryTimer = undefined;
      this.#prepareNextFile();
    });
    this.#retryMs = Math.min(this.#retryMs * 2, RETRY_MS_MAX);
    this.onFull?.();
  }

  /** Notes the end of a disk operation. False after `close`, when its result must be ignored. */
  #endDiskOperation(): boolean {
    this.#runningDiskOperations--;
    if (!this.#closed) return true;
    if (this.#runningDiskOperations === 0) this.#onIdle?.();
    return false;
  }
}
