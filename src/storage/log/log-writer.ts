import { DiskError } from '../../ports/disk.js';
import type { Counter, Histogram } from '../../ports/telemetry.js';
import type { Timer } from '../../ports/timers.js';
import { BATCH_HEADER_BYTES, completeBatchHeader, LOG_END_MARKER_BYTES, reserveBatchHeader } from './batch-header.js';
import type { StoreOptions } from './options.js';
import type { Segment } from './segment.js';
import { StorageError } from './storage-error.js';

/** First and longest delay before a write to a full disk is retried. The delay doubles. */
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 2000;
const MS_PER_SECOND = 1000;

/**
 * A log position (segment id and offset) before which everything is known to be durable. Segment 0 means that nothing
 * is known yet.
 */
export interface DurablePosition {
  readonly segment: number;
  readonly offset: number;
}

export interface LogWriterEvents {
  /** Called when the records up to `lsn` have become durable. */
  readonly onDurable: (lsn: number) => void;
  /** Called when a write succeeds after the disk had been full. */
  readonly onSpace: () => void;
  readonly onFatal: (error: Error) => void;
}

interface SyncWaiter {
  readonly lsn: number;
  readonly done: () => void;
}

/**
 * Writes batches to the segment files (group commit): everything appended since the last batch goes out in one write
 * per segment and one sync. While a sync runs, appends gather for the next.
 *
 * Invariants: the position that a batch header declares durable was synced before the header was written; `syncedLsn`
 * advances only when every file that the batch touched is synced; after a failure no LSN advances.
 */
export class LogWriter {
  readonly #options: StoreOptions;
  readonly #events: LogWriterEvents;
  /** Segments with appended bytes that are not yet written to their files, in log order. */
  readonly #unwritten: Segment[] = [];
  #unsynced: Segment[] = [];
  #syncing: Segment[] = [];
  #syncsRunning = 0;
  #syncMark: { lsn: number; point: DurablePosition } = { lsn: 0, point: { segment: 0, offset: 0 } };
  #syncStartedMs = 0;
  #knownDurablePosition: DurablePosition;
  /** Whether a requested sync is still to be started, because another was running or the write had to wait. */
  #syncRequested = false;
  #waiters: SyncWaiter[] = [];
  #intervalTimer: Timer | undefined;
  #retryTimer: Timer | undefined;
  #retryMs: number = RETRY_MS_MIN;
  #stopped = false;
  /** Set while the writer is closing: the callback that continues `close` with its next step. */
  #continueClosing: (() => void) | undefined;
  #onClosed: ((error?: Error) => void) | undefined;
  #failure: Error | undefined;
  /**
   * Whether any batch was written since start-up. If so, `close` must write one more header to record that the last
   * batch is durable.
   */
  #needsClosingHeader = false;
  readonly #syncSeconds: Histogram;
  readonly #batches: Counter;
  readonly #writtenBytes: Counter;
  /** LSN of the newest record in memory. `writtenLsn` is the newest in the files, and `syncedLsn` the newest synced. */
  lastLsn: number;
  writtenLsn: number;
  syncedLsn: number;
  /** Whether the last write failed because the disk was full. Its batch is kept and retried. */
  full = false;
  lastBatchBytes = 0;
  /** Where the records end, once `close` has made them durable. Undefined if this run has written none. */
  closedAt: DurablePosition | undefined;

  constructor(options: StoreOptions, events: LogWriterEvents, lastLsn: number, proven: DurablePosition) {
    this.#options = options;
    this.#events = events;
    this.#knownDurablePosition = proven;
    this.lastLsn = lastLsn;
    this.writtenLsn = lastLsn;
    this.syncedLsn = lastLsn;
    const { telemetry } = options;
    this.#syncSeconds = telemetry.histogram('log_sync_seconds', 'Time that one sync of the log took.');
    this.#batches = telemetry.counter('log_batches_total', 'Batches written to the log.');
    this.#writtenBytes = telemetry.counter('log_written_bytes_total', 'Bytes written to the log.');
  }

  /** Reserves a batch header in `segment` unless a batch is already open there. Hot path. */
  openBatch(segment: Segment): void {
    if (segment.openHeader !== 0) return;
    segment.openHeader = segment.tail;
    reserveBatchHeader(segment.view, segment.tail, this.lastLsn + 1);
    segment.tail += BATCH_HEADER_BYTES;
    segment.headerBytes += BATCH_HEADER_BYTES;
    this.#unwritten.push(segment);
  }

  /** When the running sync began, on the monotonic clock; 0 without one. */
  get syncBeganMs(): number {
    return this.#syncsRunning === 0 ? 0 : this.#syncStartedMs;
  }

  /** Bytes by which the files will grow when everything appended is written. */
  get pendingFileGrowthBytes(): number {
    return this.#unwritten.reduce((sum, { tail, fileBytes }) => sum + Math.max(0, tail - fileBytes), 0);
  }

  /**
   * Writes the appended records; call at the end of each event-loop turn. In mode `sync` it also syncs them, and in
   * mode `interval` it starts the sync timer.
   */
  commit(): void {
    if (this.#stopped || this.#unwritten.length === 0) return;
    if (this.#options.durability === 'sync') this.flush();
    else if (this.#writePendingBatches()) this.#startSyncTimer();
  }

  /** Writes what was appended and syncs it: now, or as soon as the sync that runs ends. */
  flush(): void {
    if (this.#stopped) return;
    this.#syncRequested = true;
    if (this.#syncsRunning > 0 || !this.#writePendingBatches()) return;
    this.#syncRequested = false;
    if (this.#unsynced.length > 0) this.#startSync();
  }

  /** Starts a sync, and calls `done` when everything appended so far is synced. No call after a failure. */
  syncNow(done: () => void): void {
    const waits = this.lastLsn > this.syncedLsn;
    this.whenSynced(done);
    if (waits) this.flush();
  }

  /** Calls `done` once everything appended so far is synced, without forcing an early sync. */
  whenSynced(done: () => void): void {
    if (this.lastLsn <= this.syncedLsn) done();
    else this.#waiters.push({ lsn: this.lastLsn, done });
  }

  /** Writes the records that were waiting for the active segment to get its file. Call once it has one. */
  resume(): void {
    if (this.#syncRequested) this.flush();
    else this.commit();
  }

  /**
   * Writes and syncs everything, then a closing batch header that proves it durable, and calls `done`. That header lets
   * recovery distinguish damage from a torn tail, and continue in the same file. `done` gets an error on failure.
   */
  close(active: Segment, done: (error?: Error) => void): void {
    if (this.#stopped) {
      done(this.#failure);
      return;
    }
    this.#onClosed = done;
    let proving = false;
    this.#continueClosing = () => {
      if (this.#unwritten.length > 0 || this.#unsynced.length > 0) {
        this.flush();
      } else if (this.#needsClosingHeader && !proving) {
        proving = true;
        this.closedAt = this.#knownDurablePosition;
        this.openBatch(active);
        this.flush();
      } else {
        this.#finishClosing();
      }
    };
    if (this.#syncsRunning === 0) this.#continueClosing();
  }

  /** Marks the segment as closed to appends. Its file is closed once it is durable. */
  seal(segment: Segment): void {
    segment.sealed = true;
    if (!this.#syncing.includes(segment)) this.#closeFileIfDurable(segment);
  }

  /** Stops all writes and events. */
  stop(): void {
    this.#stopped = true;
    const { timers } = this.#options;
    if (this.#intervalTimer !== undefined) timers.stop(this.#intervalTimer);
    if (this.#retryTimer !== undefined) timers.stop(this.#retryTimer);
  }

  #finishClosing(error?: Error): void {
    this.stop();
    const done = this.#onClosed;
    this.#onClosed = undefined;
    done?.(error);
  }

  /** Writes the pending batches. False if some must wait for the segment's file or for disk space. */
  #writePendingBatches(): boolean {
    if (this.#retryTimer !== undefined) return false;
    let batchBytes = 0;
    while (this.#unwritten.length > 0) {
      const segment = this.#unwritten[0];
      if (segment.file === undefined) return false;
      const bytes = this.#writeBatchToSegmentFile(segment);
      if (bytes === 0) return false;
      batchBytes += bytes;
      this.#unwritten.shift();
      if (!this.#unsynced.includes(segment)) this.#unsynced.push(segment);
    }
    if (batchBytes === 0) return true;
    this.lastBatchBytes = batchBytes;
    this.#batches.value++;
    this.#writtenBytes.value += batchBytes;
    this.#needsClosingHeader = true;
    this.#clearDiskFull();
    if (this.writtenLsn !== this.lastLsn) {
      this.writtenLsn = this.lastLsn;
      if (this.#options.durability === 'interval') this.#events.onDurable(this.writtenLsn);
    }
    return true;
  }

  /** Writes a segment's pending batch to its file. Returns the bytes written, or 0 if the write failed. */
  #writeBatchToSegmentFile(segment: Segment): number {
    const { view, tail, writtenOffset } = segment;
    completeBatchHeader(
      view,
      segment.openHeader,
      segment.generation,
      this.#knownDurablePosition.segment,
      this.#knownDurablePosition.offset,
    );
    let end = tail;
    if (tail + LOG_END_MARKER_BYTES <= segment.capacity) {
      end += LOG_END_MARKER_BYTES;
      for (let at = tail; at < end; at += 4) view.setUint32(at, 0, true);
    }
    try {
      segment.file?.write(segment.bytes, writtenOffset, end - writtenOffset, writtenOffset);
    } catch (error) {
      if (error instanceof DiskError && error.kind === 'full') this.#retryWriteLater(error);
      else this.#stopOnDiskError(segment, 'write to', error);
      return 0;
    }
    segment.openHeader = 0;
    segment.writtenOffset = tail;
    return end - writtenOffset;
  }

  #startSync(): void {
    this.#syncing = this.#unsynced;
    this.#unsynced = [];
    const last = this.#syncing[this.#syncing.length - 1];
    this.#syncMark = { lsn: this.writtenLsn, point: { segment: last.id, offset: last.writtenOffset } };
    this.#syncStartedMs = this.#options.clock.monotonicMs();
    this.#syncsRunning = this.#syncing.length;
    for (const segment of this.#syncing) {
      const end = segment.writtenOffset;
      segment.file?.sync((error) => {
        if (this.#stopped) return;
        if (error !== undefined) {
          this.#stopOnDiskError(segment, 'sync', error);
          return;
        }
        segment.durableOffset = end;
        if (--this.#syncsRunning === 0) this.#onSynced();
      });
    }
  }

  #onSynced(): void {
    this.#knownDurablePosition = this.#syncMark.point;
    this.#syncSeconds.observe((this.#options.clock.monotonicMs() - this.#syncStartedMs) / MS_PER_SECOND);
    const synced = this.#syncing;
    this.#syncing = [];
    for (const segment of synced) this.#closeFileIfDurable(segment);
    if (this.syncedLsn !== this.#syncMark.lsn) {
      this.syncedLsn = this.#syncMark.lsn;
      if (this.#options.durability === 'sync') this.#events.onDurable(this.syncedLsn);
      this.#notifySyncWaiters();
    }
    if (this.#stopped || this.#syncsRunning > 0) return;
    if (this.#continueClosing !== undefined) this.#continueClosing();
    else if (this.#syncRequested) this.flush();
  }

  #closeFileIfDurable(segment: Segment): void {
    if (!segment.sealed || segment.durableOffset !== segment.tail) return;
    segment.file?.close();
    segment.file = undefined;
  }

  #notifySyncWaiters(): void {
    if (this.#waiters.length === 0) return;
    const waiters = this.#waiters;
    this.#waiters = waiters.filter((waiter) => waiter.lsn > this.syncedLsn);
    for (const waiter of waiters) if (waiter.lsn <= this.syncedLsn) waiter.done();
  }

  #startSyncTimer(): void {
    this.#intervalTimer ??= this.#options.timers.start(this.#options.syncIntervalMs, () => {
      this.#intervalTimer = undefined;
      this.flush();
    });
  }

  #retryWriteLater(error: DiskError): void {
    if (this.#continueClosing !== undefined) {
      this.#finishClosing(error);
      return;
    }
    const { telemetry, timers } = this.#options;
    if (!this.full) telemetry.log('warn', 'disk-full', { message: `The log cannot be written: ${error.message}` });
    this.full = true;
    this.#retryTimer = timers.start(this.#retryMs, () => {
      this.#retryTimer = undefined;
      this.flush();
    });
    this.#retryMs = Math.min(this.#retryMs * 2, RETRY_MS_MAX);
  }

  #clearDiskFull(): void {
    if (!this.full) return;
    this.full = false;
    this.#retryMs = RETRY_MS_MIN;
    this.#options.telemetry.log('info', 'disk-space-back', { message: 'The log is being written again.' });
    this.#events.onSpace();
  }

  #stopOnDiskError(segment: Segment, action: string, cause: unknown): void {
    if (this.#stopped) return;
    this.stop();
    const path = segment.file?.path ?? '';
    const reason = cause instanceof Error ? cause.message : String(cause);
    const advice = 'Nothing more is acknowledged. Check the device, then start the node again.';
    const message = `Could not ${action} ${path}: ${reason}. ${advice}`;
    this.#failure = new StorageError('io', path, segment.durableOffset, message, cause);
    this.#events.onFatal(this.#failure);
    if (this.#onClosed !== undefined) this.#finishClosing(this.#failure);
  }
}
