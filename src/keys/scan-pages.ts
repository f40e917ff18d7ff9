import {
  appendScanEntry,
  encodeReplicaPage,
  Namespace,
  OutgoingBuffer,
  type ScanPlace,
  ScanReach,
} from '@memdb/protocol';
import { Queue } from '../model/queue.js';
import {
  kindOf,
  lengthOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordKindLength,
  recordLsnLow,
  recordNode,
} from '../model/record.js';
import { isFirm, readPaxosHeaderIntoScratch, recordHasValue, valueExpiresAtMs } from '../model/serial-record.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import type { ScanWindow } from '../storage/index/ordered-scan.js';
import { NO_WATERMARK, type Watermark } from '../storage/index/watermarks.js';
import { SCAN_PAGE_BYTES } from './limits.js';

/** The most scan pages that a replica builds at once, for all coordinators: 32 × 32 KiB = 1 MiB. */
const SCAN_PAGES_MAX = 32;
/** The memory of the requests that wait for their turn, and of each beside its prefix and its key. */
const [QUEUED_BYTES_MAX, QUEUED_REQUEST_BYTES] = [4 * 1024 * 1024, 512];

/**
 * Keys that all scans of a node may visit per timer tick, which is a millisecond. With verifying, merging and encoding
 * that is a quarter of a core; a million keys take 4 s or more.
 */
const SCAN_KEYS_PER_TICK = 256;

/**
 * A scan yields to other work once it has checksummed this many bytes, which takes 0.1 ms. The last record may add up
 * to 8 MiB (the default value limit), or 2 ms, just as reading that record would.
 */
const SCAN_SLICE_BYTES: number = 256 * 1024;

/**
 * The most index ranges read for one scan page. So with a rare prefix a page is returned after about 36 ms, even if
 * empty.
 */
const INDEX_RANGES_PER_SCAN_PAGE_MAX = 32;

/** Receives a finished, encoded scan page, and the highest LSN among its records (0 if it has none). */
export type OnScanPageBuilt = (body: Uint8Array, lsn: number) => void;

/** Adds a counter with its records to a page, and returns their highest LSN; undefined lists only its name. */
type AppendCounter = (name: Uint8Array, page: OutgoingBuffer) => number | undefined;

interface PageRequest extends ScanPlace {
  readonly namespace: number;
  readonly prefix: Uint8Array;
  readonly done: OnScanPageBuilt;
}

interface PendingPage extends PageRequest {
  readonly entries: OutgoingBuffer;
  position: number;
  after: Uint8Array;
  count: number;
  slices: number;
  lsn: number;
  watermark: Watermark | undefined;
}

/**
 * Fixed cost, in keys, charged to the scan budget for each index range visited, so that empty ranges also use it up.
 */
const BUDGET_COST_PER_INDEX_RANGE = 32;
/** A partition that is a single range has few slots, and costs less. */
const BUDGET_COST_PER_SMALL_PARTITION = 8;
/**
 * Log2 of the number of checksummed bytes that use up as much of the scan's work budget as visiting one key (2 KiB).
 */
const CHECKSUM_BYTES_PER_BUDGET_UNIT_LOG2 = 11;
const TWO_32 = 4294967296;
const NO_BYTES = new Uint8Array(0);

/**
 * Builds scan pages that list this replica's keys or counters with their timestamps, deletions included. It works in
 * short slices: all scans of the node share a budget of `SCAN_KEYS_PER_TICK`, so that other operations never wait long.
 */
export class ScanPages {
  readonly #indexScanWindow: ScanWindow;
  readonly #timers: Timers;
  readonly #turn: Turn;
  readonly #pendingPages: PendingPage[] = [];
  #queued: Queue<PageRequest> = new Queue();
  #queuedBytes = 0;
  #timer: Timer | undefined;
  /** How many more keys all scans together may visit until the next timer tick refills this budget. */
  #remainingKeyBudget: number = SCAN_KEYS_PER_TICK;

  readonly #appendCounter: AppendCounter;

  constructor(window: ScanWindow, timers: Timers, turn: Turn, appendCounter: AppendCounter = () => undefined) {
    this.#appendCounter = appendCounter;
    this.#indexScanWindow = window;
    this.#timers = timers;
    this.#turn = turn;
  }

  /** Whether too many requests wait. The caller then refuses the request as overloaded. */
  get full(): boolean {
    return this.#queuedBytes >= QUEUED_BYTES_MAX;
  }

  /** Builds the scan page of keys or counters that begins at `place`. `done` may be called synchronously or later. */
  buildPage(namespace: number, place: ScanPlace, prefix: Uint8Array, done: OnScanPageBuilt): void {
    const { partition, position, after } = place;
    const request = { namespace, partition, position, after, prefix, done };
    this.#queued.push(request);
    this.#queuedBytes += bytesOf(request);
    if (this.#pendingPages.length === 0) this.#processPendingPages();
  }

  stop(): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
    this.#timer = undefined;
    this.#pendingPages.length = 0;
    this.#queued = new Queue();
    this.#queuedBytes = 0;
  }

  #beginQueuedPages(): void {
    while (this.#queued.size !== 0 && this.#pendingPages.length < SCAN_PAGES_MAX) {
      const request = this.#queued.shift() as PageRequest;
      this.#queuedBytes -= bytesOf(request);
      this.#pendingPages.push({
        entries: new OutgoingBuffer(),
        count: 0,
        slices: 0,
        lsn: 0,
        watermark: undefined,
        ...request,
      });
    }
  }

  /** Works on the pending scan pages round-robin, one slice at a time, until this tick's budget is used up. */
  #processPendingPages(): void {
    while (this.#remainingKeyBudget > 0) {
      this.#beginQueuedPages();
      const job = this.#pendingPages.shift();
      if (job === undefined) break;
      if (!this.#scanNextIndexRange(job)) this.#pendingPages.push(job);
    }
    this.#timer ??= this.#timers.start(0, () => {
      this.#timer = undefined;
      this.#remainingKeyBudget = SCAN_KEYS_PER_TICK;
      if (this.#pendingPages.length + this.#queued.size > 0) this.#processPendingPages();
    });
  }

  /**
   * Adds the next range of the index to a scan page. Returns true if the page is complete and was passed to `job.done`.
   */
  #scanNextIndexRange(job: PendingPage): boolean {
    const window = this.#indexScanWindow;
    // A page has one purge watermark, which explains its missing keys. So it ends early if the watermark moves.
    const watermark = job.namespace === Namespace.key ? window.watermarkOf(job.partition) : NO_WATERMARK;
    job.watermark ??= watermark;
    if (!isSameWatermark(watermark, job.watermark)) return this.#finishPage(job, ScanReach.position);
    window.collect(job.partition, job.position, job.after, job.prefix, job.namespace);
    const isSmall = job.position === 0 && window.end === TWO_32;
    this.#remainingKeyBudget -= (isSmall ? BUDGET_COST_PER_SMALL_PARTITION : BUDGET_COST_PER_INDEX_RANGE) + window.seen;
    const nowMs = this.#turn.wallMs;
    let verifiedBytes = 0;
    for (let place = 0; place < window.count; place++) {
      if (job.entries.end >= SCAN_PAGE_BYTES) return this.#finishPage(job, ScanReach.lastEntry);
      // The rest of a window of large records has to wait.
      if (verifiedBytes >= SCAN_SLICE_BYTES) {
        this.#remainingKeyBudget -= verifiedBytes >>> CHECKSUM_BYTES_PER_BUDGET_UNIT_LOG2;
        job.position = window.positionOf(place - 1);
        job.after = window.keyOf(place - 1);
        return this.#finishPageIfWorkLimitReached(job, ScanReach.lastEntry);
      }
      window.verify(place);
      verifiedBytes += this.#appendRecordToPage(job, place, nowMs);
    }
    this.#remainingKeyBudget -= verifiedBytes >>> CHECKSUM_BYTES_PER_BUDGET_UNIT_LOG2;
    if (window.truncated) return this.#finishPage(job, ScanReach.lastEntry);
    if (window.end === TWO_32) return this.#finishPage(job, ScanReach.end);
    job.position = window.end;
    job.after = NO_BYTES;
    return this.#finishPageIfWorkLimitReached(job, ScanReach.position);
  }

  /**
   * Counts one step of work on a scan page. After `INDEX_RANGES_PER_SCAN_PAGE_MAX` steps, completes the page even if it is not full,
   * and returns true.
   */
  #finishPageIfWorkLimitReached(job: PendingPage, reach: number): boolean {
    job.slices++;
    if (job.slices < INDEX_RANGES_PER_SCAN_PAGE_MAX || (reach === ScanReach.lastEntry && job.count === 0)) return false;
    return this.#finishPage(job, reach);
  }

  /**
   * Adds the record at index `place` of the current index range to the scan page, and returns the record's size in
   * bytes.
   */
  #appendRecordToPage(job: PendingPage, place: number, nowMs: number): number {
    const segment = this.#indexScanWindow.segmentOf(place);
    const offset = this.#indexScanWindow.offsetOf(place);
    const { bytes, view } = segment;
    const expiresAtMs = valueExpiresAtMs(view, offset);
    const isKey = job.namespace === Namespace.key;
    const absent = isKey && (!recordHasValue(view, offset) || (expiresAtMs !== 0 && expiresAtMs <= nowMs));
    let counter = recordCounter(view, offset);
    let node = recordNode(view, offset);
    const kindLength = recordKindLength(view, offset);
    const keyLength = this.#indexScanWindow.keyLengthOf(place);
    const keyStart = offset + RECORD_HEADER_BYTES;
    // Under a mere promise the version is still plain. An accepted state beats all plain ones, and ranks by ballot.
    const head = kindOf(kindLength) === RecordKind.serial ? readPaxosHeaderIntoScratch(view, offset) : undefined;
    const serial = head !== undefined && counter !== 0 && (isFirm(head) || 'opening');
    if (head !== undefined && serial !== true) {
      counter = serial === 'opening' ? head.baseCounter : head.stampCounter;
      node = serial === 'opening' ? head.baseNode : head.stampNode;
    }
    const counterLsn = isKey
      ? undefined
      : this.#appendCounter(bytes.subarray(keyStart, keyStart + keyLength), job.entries);
    if (counterLsn === undefined)
      appendScanEntry(job.entries, absent, serial, counter, node, bytes, view, keyStart, keyLength);
    job.lsn = Math.max(job.lsn, counterLsn ?? segment.lsnOf(recordLsnLow(view, offset)));
    job.count++;
    return lengthOf(kindLength);
  }

  #finishPage(job: PendingPage, reach: number): true {
    const { entries, count, lsn, watermark = NO_WATERMARK } = job;
    const position = reach === ScanReach.position ? job.position : 0;
    job.done(encodeReplicaPage(reach, position, watermark, count, entries.bytes.subarray(0, entries.end)), lsn);
    return true;
  }
}

function bytesOf({ prefix, after }: PageRequest): number {
  return QUEUED_REQUEST_BYTES + prefix.length + after.length;
}

function isSameWatermark(left: Watermark, right: Watermark): boolean {
  return left.counter === right.counter && left.node === right.node && left.cutoffMs === right.cutoffMs;
}
