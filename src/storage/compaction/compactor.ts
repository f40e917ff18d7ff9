import type { Clock } from '../../ports/clock.js';
import type { Counter, Histogram, Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { KeyDirectory } from '../index/key-directory.js';
import type { ActiveLog } from '../log/active-log.js';
import type { BackgroundBudget, BackgroundTask } from '../log/background-budget.js';
import type { BufferPool } from '../log/buffer-pool.js';
import { sealCompactedSegment } from '../log/compacted-segment.js';
import type { SealedFiles } from '../log/sealed-files.js';
import type { Segment } from '../log/segment.js';
import { generationForCompactedSegment } from '../log/segment-header.js';
import type { SegmentSizes } from '../log/segment-sizes.js';
import {
  chooseSegments,
  IDLE_LIVE_FRACTION_TO_COMPACT_MAX,
  LIVE_FRACTION_TO_COMPACT_MAX,
  mayDropPurgedTombstones,
} from './choose-segments.js';
import { CompactionJob, compactionOutputBytesMax, workUnitsToCopy } from './compaction-job.js';
import type { LogErasure } from './log-erasure.js';
import { SegmentCompression } from './segment-compression.js';

/**
 * Maximum number of compacted segments waiting to be written to disk. On a full disk, compaction stops at this limit.
 */
const PENDING_SEGMENT_WRITES_MAX = 4;
/** How often an idle compactor looks for work, and how soon after a compaction. */
const [POLL_MS, NEXT_POLL_MS] = [250, 1];
/**
 * Bytes that compaction may copy per byte appended. That suffices: when the log is 67 % live, the emptiest segments
 * are 40 % live, so copying 0.7 bytes frees 1.
 */
const BYTES_COPIED_PER_BYTE_APPENDED = 0.85;
/** Cap on compaction's unused budget of bytes to copy, in segments. */
const COPY_BUDGET_SEGMENTS_MAX = 4;
/** While more than this fraction of the log is live data, appends do not trigger compaction. */
const TARGET_LIVE_FRACTION = 0.61;
/** The log counts as idle once no segment was sealed for this long. */
const IDLE_AFTER_MS = 5000;
/** Rate at which compaction copies records while nothing is appended. */
const IDLE_COMPACTION_BYTES_PER_SECOND: number = 8 * 1024 * 1024;
/**
 * An output smaller than this fraction of a segment is allocated outside the pool, where odd sizes would leave holes
 * that no segment fits into.
 */
const POOLED_OUTPUT_FILL_FRACTION_MIN = 0.75;
const POOLED_OUTPUT_FILL_FRACTION_MIN_UNDER_PRESSURE = 0.97;
/**
 * Above this fraction of the memory bound, compaction no longer waits for appends to pay for it. It first takes only
 * segments with less than `PRESSED_LIVE_FRACTION_MIN` of live data, and fuller ones the nearer the bound comes.
 */
const [MEMORY_PRESSURE_FRACTION, PRESSED_LIVE_FRACTION_MIN] = [0.85, 0.5];
/** The pressure is highest when the bound leaves less than so many segments. */
const FREE_SEGMENTS_MIN = 3;
/** Under the highest pressure, appends make the compactor look for work that often. */
const FULL_POLL_MS = 10;
/** Then it also copies so many times what a turn has appended, in this time at most. Replicated writes cannot be paced otherwise. */
const [COPIED_PER_APPENDED_WHEN_FULL, FULL_SLICE_MS] = [4, 10];
/**
 * Segments smaller than a full segment divided by this are merged even if all their records are live. Restarts leave
 * such segments behind.
 */
const SMALL_SEGMENT_DIVISOR = 4;
/** Once this fraction of the segment table's slots is in use, compaction merges small segments more eagerly. */
const EAGER_MERGE_SLOT_FRACTION = 0.25;
/** Rate at which an erasure copies records. */
const ERASURE_BYTES_PER_SECOND: number = 32 * 1024 * 1024;
const MS_PER_SECOND = 1000;

export interface CompactorOptions {
  readonly directory: KeyDirectory;
  readonly log: ActiveLog;
  /** The files of the sealed segments; undefined with durability `none`. */
  readonly files: SealedFiles | undefined;
  readonly erasure: LogErasure;
  readonly background: BackgroundBudget;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly telemetry: Telemetry;
  readonly pool: BufferPool;
  readonly sizes: SegmentSizes;
  readonly nextCompactedId: number;
  readonly bounds: { readonly memoryBytesMax: number };
  /** Whether to compress the files of segments that compaction leaves alone. */
  readonly compression?: boolean;
  readonly accountedBytes: () => number;
  /** An evictor keeps the memory in use below the bound, so compaction must not wait for that. */
  readonly evicts: boolean;
  /** Called when so many bytes of memory, or only files, were freed. */
  readonly onFreed: (bytes: number) => void;
}

/**
 * Frees disk and memory: copies the live records out of the emptiest sealed segments, a slice at a time, and releases
 * those segments (docs/design/log.md#compaction). Each appended byte adds a fraction of a byte to the copy budget.
 * Without appends it continues slowly until no segment is worth compacting.
 */
export class Compactor {
  readonly #options: CompactorOptions;
  /** The compaction in progress. */
  #job: CompactionJob | undefined;
  #stopped = false;
  #nextCompactedId: number;
  /** Bytes that compaction may still copy, earned by appends. Negative after a compaction that exceeded the budget. */
  #budgetBytes = 0;
  #idleUntilMs = 0;
  #erasureUntilMs = 0;
  #searchedMs = 0;
  /** Whether any sealed segment was worth compacting at the last survey. */
  #hasCandidate = false;
  #surveyedMs: number = Number.NEGATIVE_INFINITY;
  #sealedMs: number = Number.NEGATIVE_INFINITY;
  /** The bytes appended since the last turn are this many plus the tail of the active segment. */
  #appendedBeforeActive: number;
  /** Whether a segment was sealed since the last search for segments to compact. */
  #hasNewSealedSegment = false;
  /** Number of compacted segments that are complete in memory and still being written to disk. */
  #pendingSegmentWrites = 0;
  readonly #compression: SegmentCompression | undefined;
  #timer: Timer | undefined;
  readonly #copied: Counter;
  readonly #freed: Counter;
  readonly #groups: Counter;
  readonly #sliceSeconds: Histogram;

  constructor(options: CompactorOptions) {
    this.#options = options;
    this.#nextCompactedId = options.nextCompactedId;
    const { telemetry, log } = options;
    this.#copied = telemetry.counter('compaction_copied_bytes_total', 'Bytes of records copied to newer segments.');
    this.#freed = telemetry.counter('compaction_freed_bytes_total', 'Bytes of log left behind by compaction.');
    this.#groups = telemetry.counter('compaction_groups_total', 'Groups of segments that were compacted.');
    this.#sliceSeconds = telemetry.histogram('compaction_slice_seconds', 'Time that one slice held the event loop.');
    this.#appendedBeforeActive = -log.active.tail;
    log.onSealed = (segment) => {
      this.#appendedBeforeActive += segment.tail;
      const max = COPY_BUDGET_SEGMENTS_MAX * options.sizes.bytes;
      this.#budgetBytes = Math.min(this.#budgetBytes + segment.tail * BYTES_COPIED_PER_BYTE_APPENDED, max);
      this.#hasNewSealedSegment = true;
      this.#sealedMs = options.clock.monotonicMs();
    };
    const { files, directory } = options;
    if (files !== undefined && options.compression === true) {
      const isBusy = (): boolean => this.isBusy;
      this.#compression = new SegmentCompression({ ...options, files, segments: directory.segments, isBusy });
    }
    this.#pollAfter(POLL_MS);
  }

  /** Whether a compaction is running or being written to disk, so that memory or files will soon be freed. */
  get isBusy(): boolean {
    return this.#job !== undefined || this.#pendingSegmentWrites > 0;
  }

  /** Whether a compaction is running, or the next waits only until the disk has taken the earlier ones. */
  get isFreeing(): boolean {
    return this.#job !== undefined || (this.#hasTooManyWrites && this.#options.files?.awaitsSpace === false);
  }

  /** Whether compaction is freeing memory, or will once backups, replication and the disk have let go of the segments. */
  get canFree(): boolean {
    if (this.#job !== undefined) return true;
    const { directory, log, files, sizes, clock } = this.#options;
    if (this.#stopped || !directory.segments.hasFreeSlot || files?.awaitsSpace === true) return false;
    // Until an output is durable, the segments with purged tombstones cannot be judged.
    if (this.#pendingSegmentWrites !== 0) return true;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#surveyedMs < FULL_POLL_MS) return this.#hasCandidate;
    this.#surveyedMs = nowMs;
    const { ordered } = directory.segments;
    const sealed = ordered.map((segment) => segment !== log.active);
    const choice = { countsUnusedMemory: true };
    this.#hasCandidate =
      chooseSegments(ordered, sealed, LIVE_FRACTION_TO_COMPACT_MAX, sizes.bytes, 0, choice).length !== 0;
    if (this.#hasCandidate) this.#pollAfter(NEXT_POLL_MS);
    return this.#hasCandidate;
  }

  get #hasTooManyWrites(): boolean {
    return this.#pendingSegmentWrites === PENDING_SEGMENT_WRITES_MAX;
  }

  /** Bytes allocated for the output segment of the running compaction, which the log does not count yet. */
  get outputBytes(): number {
    return this.#job?.output.capacity ?? 0;
  }

  /** Call at the end of a turn, with the number of records that it has appended. */
  onAppended(records: number): void {
    const { tail } = this.#options.log.active;
    const bytes = this.#appendedBeforeActive + tail;
    this.#appendedBeforeActive = -tail;
    // Deletions may have made a candidate, and a refusal is final.
    if (records > 0 && !this.#hasCandidate) this.#surveyedMs = Number.NEGATIVE_INFINITY;
    if (this.#isIdle && (this.#hasNewSealedSegment || (records > 0 && this.#isSearchUrgent))) this.#startCompaction();
    this.#options.background.onAppended(records, bytes);
    if (records > 0 && this.#job !== undefined && this.#pressure === 1) this.#keepUpWith(records, bytes);
  }

  #keepUpWith(records: number, bytes: number): void {
    const { clock } = this.#options;
    const endMs = clock.monotonicMs() + FULL_SLICE_MS;
    this.#runSlice(COPIED_PER_APPENDED_WHEN_FULL * workUnitsToCopy(records, bytes), () => clock.monotonicMs() >= endMs);
  }

  /** Lets the current compaction finish, and releases no other segment. Match each call with `resume`. */
  pause(): void {
    this.#options.log.pauses++;
  }

  resume(): void {
    if (--this.#options.log.pauses === 0 && this.#isIdle) this.#pollAfter(NEXT_POLL_MS);
  }

  /** Aborts the running compaction and discards its output. The caller must rebuild the index, which points into it. */
  abortCompaction(): void {
    if (this.#job === undefined) return;
    this.#releaseOutputSegment(this.#job);
    for (const segment of this.#job.group) segment.isCompacting = false;
    this.#job = undefined;
  }

  stop(): void {
    this.#stopped = true;
    this.#job = undefined;
    this.#compression?.stop();
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
  }

  /** A full node seals no segment, and refuses writes until the room that deletions have made is found. */
  get #isSearchUrgent(): boolean {
    return this.#pressure === 1 && this.#options.clock.monotonicMs() - this.#searchedMs >= FULL_POLL_MS;
  }

  get #isIdle(): boolean {
    return this.#job === undefined && !this.#stopped;
  }

  #pollAfter(afterMs: number): void {
    const { timers } = this.#options;
    if (this.#timer !== undefined) timers.stop(this.#timer);
    this.#timer = timers.start(afterMs, this.#onTimer, 'tick');
  }

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    if (this.#isIdle) this.#startCompaction();
    this.#pollAfter(POLL_MS);
  };

  /** Starts a compaction, if a segment is worth it now. */
  #startCompaction(): void {
    const { directory, log, pool, sizes, clock } = this.#options;
    if (log.pauses > 0) return;
    const nowMs = clock.monotonicMs();
    log.rollOverIfFileDamaged();
    if (nowMs - this.#sealedMs >= IDLE_AFTER_MS) log.rollOverIfOversized();
    this.#hasNewSealedSegment = false;
    if (!directory.segments.hasFreeSlot || this.#hasTooManyWrites) return;
    const { ordered } = directory.segments;
    this.#searchedMs = nowMs;
    const pressure = this.#pressure;
    const pressed = pressure > 0;
    pool.underPressure = pressed;
    pool.sweep(nowMs);
    const erased = nowMs + POLL_MS >= this.#erasureUntilMs ? this.#options.erasure.nextSegment() : undefined;
    if (erased !== undefined) {
      const copyMs = (erased.liveBytes / ERASURE_BYTES_PER_SECOND) * MS_PER_SECOND;
      this.#erasureUntilMs = Math.max(nowMs, this.#erasureUntilMs) + copyMs;
      this.#beginJob([erased]);
      return;
    }
    const paced = this.#budgetBytes > 0 && directory.segments.liveBytes / this.#usedBytes() < TARGET_LIVE_FRACTION;
    const isDamaged = ordered.some((segment) => segment.fileIsDamaged);
    // Beside writes under pressure, it would copy segments that get emptier by themselves.
    const isIdleDue = nowMs >= this.#idleUntilMs && (!pressed || nowMs - this.#sealedMs >= IDLE_AFTER_MS);
    if (!pressed && !paced && !isDamaged && !isIdleDue) return;
    if (!pressed && !isDamaged && this.#isTooEarly(nowMs)) return;
    const { readLsn } = log;
    const atRest = ordered.map((segment) => log.isCompactable(segment, readLsn));
    const pressedShareMax =
      LIVE_FRACTION_TO_COMPACT_MAX - (1 - pressure) * (LIVE_FRACTION_TO_COMPACT_MAX - PRESSED_LIVE_FRACTION_MIN);
    const shareMax = paced
      ? LIVE_FRACTION_TO_COMPACT_MAX
      : Math.max(pressedShareMax, isIdleDue ? IDLE_LIVE_FRACTION_TO_COMPACT_MAX : 0);
    const choice = pressed ? { neighbourShareMax: LIVE_FRACTION_TO_COMPACT_MAX, countsUnusedMemory: true } : {};
    const isTooRoomy = ({ tail, fileBytes }: Segment): boolean => 2 * tail < fileBytes && sizes.isOversized(fileBytes);
    const rewritten =
      ordered.find((segment, index) => segment.fileIsDamaged && atRest[index]) ??
      (isIdleDue ? ordered.find((segment, index) => atRest[index] && isTooRoomy(segment)) : undefined);
    const group =
      rewritten === undefined
        ? chooseSegments(ordered, atRest, shareMax, sizes.bytes, this.#smallSegmentThresholdBytes(), choice)
        : [rewritten];
    if (group.length === 0) return;
    const bytes = group.reduce((sum, segment) => sum + segment.liveBytes, 0);
    this.#budgetBytes -= bytes;
    this.#idleUntilMs = nowMs + (bytes / IDLE_COMPACTION_BYTES_PER_SECOND) * MS_PER_SECOND;
    this.#beginJob(group);
  }

  #beginJob(group: readonly Segment[]): void {
    const { directory, log, erasure } = this.#options;
    const pressure = this.#pressure;
    const keepsPurged = (): boolean =>
      group.some((segment) => segment.mayHoldNeededTombstones) &&
      !mayDropPurgedTombstones(directory.segments.ordered, group);
    const generation = generationForCompactedSegment(log.lastLsn);
    const job = new CompactionJob(
      directory,
      group,
      this.#nextCompactedId++,
      generation,
      this.#allocateOutputSegment(group),
      keepsPurged,
      (segment, offset) => erasure.mayDrop(segment, offset),
    );
    job.output.cleanLsn = log.lastLsn;
    for (const segment of group) segment.isCompacting = true;
    this.#job = job;
    if (pressure === 1) this.#options.background.addAwaited(this.#runAwaitedSlice);
    else this.#options.background.add(this.#runSlice);
  }

  readonly #runAwaitedSlice: BackgroundTask = (units, isOver) => this.#runSlice(units, isOver);

  /**
   * Whether a log that is being written has less dead data than its small segments save beside one of the largest size.
   * They would be copied over and over, with several syncs each time, although the next writes supersede them anyway.
   */
  #isTooEarly(nowMs: number): boolean {
    const { directory, sizes } = this.#options;
    const deadBytes = this.#usedBytes() - directory.segments.liveBytes;
    return nowMs - this.#sealedMs < IDLE_AFTER_MS && deadBytes < sizes.bytesMax - sizes.bytes;
  }

  readonly #runSlice: BackgroundTask = (units, isOver) => {
    const { clock } = this.#options;
    const job = this.#job;
    if (job === undefined) return false;
    const startedMs = clock.monotonicMs();
    if (job.step(units, isOver)) this.#finishCompaction(job);
    this.#sliceSeconds.observe((clock.monotonicMs() - startedMs) / MS_PER_SECOND);
    return this.#job !== undefined;
  };

  #finishCompaction(job: CompactionJob): void {
    const { log, files, accountedBytes, onFreed } = this.#options;
    const { group, output } = job;
    const bytesBefore = accountedBytes() - this.outputBytes;
    const usedBytes = group.reduce((sum, segment) => sum + segment.tail, 0);
    this.#groups.value++;
    this.#job = undefined;
    if (job.isEmpty) {
      this.#releaseOutputSegment(job);
      log.replace(group, undefined);
      files?.dropSegmentFiles(group);
      this.#freed.value += usedBytes;
    } else {
      if (this.#pressure > 0 && output.tail < POOLED_OUTPUT_FILL_FRACTION_MIN_UNDER_PRESSURE * output.capacity)
        this.#options.pool.release(output.shrinkToFit());
      sealCompactedSegment(output);
      log.replace(group, output);
      this.#copied.value += output.tail;
      this.#freed.value += usedBytes - output.tail;
      if (files !== undefined) {
        this.#pendingSegmentWrites++;
        files.replace(group, output, () => {
          this.#pendingSegmentWrites--;
          onFreed(0);
          if (this.#isIdle) this.#goOn();
        });
      }
    }
    onFreed(Math.max(0, bytesBefore - accountedBytes()));
    this.#goOn();
  }

  /** Under the highest pressure there is no pause, in which waiting writes would take compaction for stuck. */
  #goOn(): void {
    this.#surveyedMs = Number.NEGATIVE_INFINITY;
    if (this.#pressure === 1) this.#startCompaction();
    this.#pollAfter(NEXT_POLL_MS);
  }

  /**
   * Allocates the output segment for compacting `group`: from the pool, or exactly sized if a pooled buffer would be
   * too empty.
   */
  #allocateOutputSegment(group: readonly Segment[]): Uint8Array {
    const { pool, sizes } = this.#options;
    const bytesMax = compactionOutputBytesMax(group);
    const { bytes } = sizes;
    const fillMin =
      this.#pressure > 0 ? POOLED_OUTPUT_FILL_FRACTION_MIN_UNDER_PRESSURE : POOLED_OUTPUT_FILL_FRACTION_MIN;
    return bytesMax <= bytes && bytesMax >= bytes * fillMin ? pool.take(bytes).memory : new Uint8Array(bytesMax);
  }

  #releaseOutputSegment(job: CompactionJob): void {
    this.#options.directory.segments.release(job.output);
    this.#options.pool.release(job.output.bytes);
  }

  /**
   * The size below which adjacent segments are merged. It is raised when the segment table gets short of slots: old
   * segments are smaller than new ones, but merging them frees nothing except slots.
   */
  #smallSegmentThresholdBytes(): number {
    const { directory, sizes } = this.#options;
    const { ordered, slotsMax } = directory.segments;
    return (
      (ordered.length < slotsMax * EAGER_MERGE_SLOT_FRACTION ? sizes.bytesMin : sizes.bytes) / SMALL_SEGMENT_DIVISOR
    );
  }

  #usedBytes(): number {
    let used = 0;
    for (const segment of this.#options.directory.segments.ordered) used += segment.tail;
    return used;
  }

  /** From 0, where memory is no reason to compact, to 1, where writes are about to wait for it. */
  get #pressure(): number {
    const { bounds, accountedBytes, evicts, sizes } = this.#options;
    const max = bounds.memoryBytesMax;
    const bytes = max === 0 ? 0 : accountedBytes() - MEMORY_PRESSURE_FRACTION * max;
    if (bytes <= 0) return 0;
    const range = evicts ? 0 : (1 - MEMORY_PRESSURE_FRACTION) * max - FREE_SEGMENTS_MIN * sizes.bytes;
    return bytes >= range ? 1 : bytes / range;
  }
}
