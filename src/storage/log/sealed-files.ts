import { SCRUB_SLICE_BYTES_MAX } from '../../model/limits.js';
import type { Disk, DiskError } from '../../ports/disk.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { LogWriter } from './log-writer.js';
import {
  encodeManifest,
  MANIFEST_PATH,
  type Manifest,
  type ManifestIndexSettings,
  type ManifestSegment,
  manifestEntryOf,
} from './manifest.js';
import type { Segment } from './segment.js';
import {
  compressedPath,
  previousSegmentOf,
  readSegmentHeader,
  SEGMENT_HEADER_BYTES,
  segmentFile,
  segmentPath,
} from './segment-header.js';
import type { SegmentFilePreallocator } from './spare-files.js';
import { damagedMemoryError, verifyRecords } from './verify-record.js';

/** First and longest delay before a write to a full disk is retried. The delay doubles. */
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 8000;
/** Pause between two slices of verifying a compacted segment. */
const VERIFY_PAUSE_MS = 1;
/** The slices are so many times as long while compaction has finished further segments. */
const HURRIED_VERIFY_FACTOR = 8;

/** The file of a sealed segment, and the LSNs between which recovery needs it. */
interface SealedFile {
  readonly segment: Segment;
  readonly compressed: boolean;
  /** Size of the file, which may exceed that of its records. */
  readonly bytes: number;
  /**
   * The manifest may list this compacted file only once the log is synced up to this LSN, so that the records
   * superseding those it omits are durable. 0 for an ordinary segment.
   */
  readonly validFromLsn: number;
  /** The file may be removed once the log is synced up to this LSN; infinity while the file is still needed. */
  droppedAtLsn: number;
}

export interface SealedFilesOptions {
  readonly disk: Disk;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  readonly writer: LogWriter;
  readonly supply: SegmentFilePreallocator;
  /** Returns the segment that is being appended to. A manifest lists only segments before it. */
  readonly active: () => Segment;
  readonly placement: () => ManifestIndexSettings;
  readonly onFatal: (error: Error) => void;
}

/**
 * The files of sealed segments, and the manifest that lists them.
 *
 * A file is removed or recycled only after these steps, in order: the records that superseded its contents are synced;
 * the compacted segment with its remaining records is durable; a manifest without it is durable. A crash in between
 * leaves files that the manifest does not list, and recovery removes them.
 */
export class SealedFiles {
  readonly #options: SealedFilesOptions;
  /**
   * The files of all sealed segments, in LSN order. A manifest lists either a compacted segment or its sources, never
   * both.
   */
  #files: SealedFile[];
  /** Whether a new manifest is being written, or is waiting for a log sync or for disk space. */
  #isReplacingManifest = false;
  #timers = new Set<Timer>();
  #runningDiskOperations = 0;
  #removingBytes = 0;
  #writingBytes = 0;
  /** How many writes wait for space on the disk. */
  #retries = 0;
  #closed = false;
  #onIdle: (() => void) | undefined;
  readonly #manifests: Counter;

  constructor(options: SealedFilesOptions, sealed: readonly Segment[]) {
    this.#options = options;
    this.#files = sealed.map((segment) => describeSealedFile(segment, 0));
    this.#manifests = options.telemetry.counter('log_manifests_total', 'Manifests written while serving.');
  }

  /** Bytes on disk, including files that are being written or removed. */
  get bytes(): number {
    return this.#files.reduce((sum, file) => sum + file.bytes, this.#removingBytes + this.#writingBytes);
  }

  /** Whether the manifest is being replaced, after which obsolete files will be recycled or removed. */
  get isReclaimingFiles(): boolean {
    return this.#isReplacingManifest;
  }

  /** The segments that have left the log, and still have a file. */
  get retiredSegments(): Segment[] {
    return this.#files.flatMap(({ segment }) => (segment.retired ? segment : []));
  }

  get isRemovingFiles(): boolean {
    return this.#removingBytes !== 0;
  }

  get awaitsSpace(): boolean {
    return this.#retries !== 0;
  }

  /** Adds a segment that was just sealed. */
  add(segment: Segment): void {
    this.#files.push(describeSealedFile(segment, 0));
  }

  /** Removes the files of segments whose records are all superseded by what was appended so far. */
  dropSegmentFiles(segments: readonly Segment[]): void {
    const { lastLsn } = this.#options.writer;
    this.#markFilesObsolete(segments, lastLsn);
    this.#reclaimObsoleteFiles();
  }

  /**
   * Writes a compacted segment, and calls `done` when it is durable and replaces the files of `group`. On a full
   * disk it retries, and the old files stay valid meanwhile.
   */
  replace(group: readonly Segment[], compacted: Segment, done: () => void): void {
    this.#writingBytes += compacted.tail;
    compacted.awaitsFile = true;
    this.#writeCompactedSegment(group, compacted, this.#options.writer.lastLsn, RETRY_MS_MIN, done);
  }

  /**
   * Compresses the file of a sealed segment. The result replaces the file if it has at most `bytesMax` and the segment
   * still exists. `done` gets the compressed size; undefined if the disk was full or the file was gone.
   */
  compress(segment: Segment, bytesMax: number, done: (bytes: number | undefined) => void): void {
    const { disk } = this.#options;
    const path = compressedPath(segment.id);
    this.#beginDiskOperation();
    disk.compress(segmentPath(segment.id), path, segment.tail, (error, stored) => {
      if (!this.#endDiskOperation()) return;
      const index = this.#files.findIndex((file) => file.segment === segment && isFileStillNeeded(file));
      // The request queues behind other disk work, so compaction may have removed the file before it was read.
      const hasGone = index === -1 && error?.kind === 'missing';
      if (error !== undefined && error.kind !== 'full' && !hasGone) {
        this.#options.onFatal(error);
        return;
      }
      if (error === undefined && (index === -1 || stored > bytesMax)) this.#removeFile(path, stored);
      else if (error === undefined) this.#switchToCompressedFile(index, stored);
      done(error === undefined ? stored : undefined);
    });
  }

  #switchToCompressedFile(index: number, stored: number): void {
    const raw = this.#files[index];
    raw.segment.compressed = true;
    raw.segment.fileBytes = stored;
    // Both files hold the same records, so the next manifest can switch without waiting for a sync.
    raw.droppedAtLsn = 0;
    this.#files.splice(index, 0, describeSealedFile(raw.segment, raw.validFromLsn));
    this.#reclaimObsoleteFiles();
  }

  #markFilesObsolete(segments: readonly Segment[], lsn: number): void {
    for (const file of this.#files)
      if (segments.includes(file.segment) && isFileStillNeeded(file)) file.droppedAtLsn = lsn;
  }

  /**
   * Stops starting disk operations, and calls `done` once the running ones have ended, so that none disturbs the next
   * process.
   */
  close(done: () => void): void {
    this.#closed = true;
    for (const timer of this.#timers) this.#options.timers.stop(timer);
    if (this.#runningDiskOperations === 0) done();
    else this.#onIdle = done;
  }

  #writeCompactedSegment(
    group: readonly Segment[],
    compacted: Segment,
    lsn: number,
    retryMs: number,
    done: () => void,
  ): void {
    const { disk } = this.#options;
    const path = segmentPath(compacted.id);
    this.#beginDiskOperation();
    disk.replaceLater(path, compacted.bytes.subarray(0, compacted.tail), (error) => {
      if (!this.#endDiskOperation()) return;
      if (error?.kind === 'full') {
        const againMs = Math.min(retryMs * 2, RETRY_MS_MAX);
        this.#retryLater(error, retryMs, () => this.#writeCompactedSegment(group, compacted, lsn, againMs, done));
        return;
      }
      if (error !== undefined) {
        this.#options.onFatal(error);
        return;
      }
      if (typeof readSegmentHeader(compacted.view) === 'string') throw damagedMemoryError(compacted, 0);
      this.#verifyCompactedSegment(compacted, SEGMENT_HEADER_BYTES, () => {
        this.#switchToCompactedFile(group, compacted, lsn);
        done();
      });
    });
  }

  /**
   * Verifies a compacted segment in memory after it was written, from `offset` on. A bit that flipped before the write
   * is in the file too. Then this throws, and recovery reads the old files, which the manifest still lists.
   */
  #verifyCompactedSegment(compacted: Segment, offset: number, done: () => void): void {
    const factor = this.#writingBytes > compacted.tail ? HURRIED_VERIFY_FACTOR : 1;
    const next = verifyRecords(compacted, offset, compacted.tail, factor * SCRUB_SLICE_BYTES_MAX);
    if (next === compacted.tail) done();
    else this.#startTimer(VERIFY_PAUSE_MS, () => this.#verifyCompactedSegment(compacted, next, done));
  }

  #switchToCompactedFile(group: readonly Segment[], compacted: Segment, lsn: number): void {
    this.#writingBytes -= compacted.tail;
    compacted.writtenOffset = compacted.tail;
    compacted.durableOffset = compacted.tail;
    const first = this.#files.findIndex((file) => file.segment === group[0]);
    this.#markFilesObsolete(group, lsn);
    this.#files.splice(first, 0, describeSealedFile(compacted, lsn));
    compacted.awaitsFile = false;
    this.#reclaimObsoleteFiles();
  }

  #reclaimObsoleteFiles(): void {
    if (this.#isReplacingManifest || this.#closed) return;
    if (this.#files.every(isFileStillNeeded)) return;
    this.#isReplacingManifest = true;
    // The superseding records must be durable before the old ones are removed.
    this.#options.writer.syncNow(() => this.#replaceManifest(RETRY_MS_MIN));
  }

  #replaceManifest(retryMs: number): void {
    if (this.#closed) return;
    const { disk, writer } = this.#options;
    const { syncedLsn } = writer;
    const manifest = this.#buildManifestAsOf(syncedLsn);
    // Exactly the files that this manifest omits. More may be dropped while it is being written.
    const gone = this.#files.filter((file) => file.droppedAtLsn <= syncedLsn);
    this.#beginDiskOperation();
    disk.replaceLater(MANIFEST_PATH, encodeManifest(manifest), (error) => {
      if (!this.#endDiskOperation()) return;
      if (error?.kind === 'full') {
        this.#retryLater(error, retryMs, () => this.#replaceManifest(Math.min(retryMs * 2, RETRY_MS_MAX)));
      } else if (error !== undefined) {
        this.#options.onFatal(error);
      } else {
        this.#manifests.value++;
        this.#isReplacingManifest = false;
        this.#recycleOrRemoveFiles(gone);
        this.#reclaimObsoleteFiles();
      }
    });
  }

  /** The manifest that is valid once everything up to `syncedLsn` is durable. */
  #buildManifestAsOf(syncedLsn: number): Manifest {
    const segments: ManifestSegment[] = [];
    let first = this.#options.active();
    for (const { segment, compressed, validFromLsn, droppedAtLsn } of this.#files) {
      if (segment.durableOffset !== segment.tail) {
        first = segment;
        break;
      }
      if (validFromLsn > syncedLsn || droppedAtLsn <= syncedLsn) continue;
      segments.push({ ...manifestEntryOf(segment), compressed });
    }
    return {
      ...this.#options.placement(),
      segments,
      nextSegmentId: first.id,
      nextLsn: first.firstLsn,
      previous: previousSegmentOf(first.view),
    };
  }

  /** Recycles or removes files that the manifest no longer lists. */
  #recycleOrRemoveFiles(gone: readonly SealedFile[]): void {
    const { supply } = this.#options;
    this.#files = this.#files.filter((file) => !gone.includes(file));
    for (const { segment, compressed, bytes } of gone) {
      // The same segment may have a compressed file now.
      if (!this.#files.some((file) => file.segment === segment)) segment.fileIsDamaged = false;
      const path = segmentFile({ id: segment.id, compressed });
      if (!compressed && supply.wantsFileForReuse(bytes)) supply.addSpareFile(segment.id, bytes);
      else this.#removeFile(path, bytes);
    }
    supply.refill();
  }

  #removeFile(path: string, bytes: number): void {
    this.#removingBytes += bytes;
    this.#beginDiskOperation();
    this.#options.disk.removeLater(path, (error) => {
      this.#removingBytes -= bytes;
      if (this.#endDiskOperation() && error !== undefined) this.#options.onFatal(error);
    });
  }

  #retryLater(error: DiskError, afterMs: number, call: () => void): void {
    const message = `Compaction waits for space: ${error.message}`;
    this.#options.telemetry.log('warn', 'compaction-waits', { message });
    this.#retries++;
    this.#startTimer(afterMs, () => {
      this.#retries--;
      call();
    });
  }

  #startTimer(ms: number, call: () => void): void {
    const timer = this.#options.timers.start(ms, () => {
      this.#timers.delete(timer);
      call();
    });
    this.#timers.add(timer);
  }

  #beginDiskOperation(): void {
    this.#runningDiskOperations++;
  }

  /** Notes the end of a disk operation. False after `close`, when its result must be ignored. */
  #endDiskOperation(): boolean {
    this.#runningDiskOperations--;
    if (!this.#closed) return true;
    if (this.#runningDiskOperations === 0) this.#onIdle?.();
    return false;
  }
}

function describeSealedFile(segment: Segment, validFromLsn: number): SealedFile {
  const { compressed, fileBytes } = segment;
  return { segment, compressed, bytes: fileBytes, validFromLsn, droppedAtLsn: Number.POSITIVE_INFINITY };
}

function isFileStillNeeded(file: SealedFile): boolean {
  return file.droppedAtLsn === Number.POSITIVE_INFINITY;
}
