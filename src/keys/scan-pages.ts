import {
  appendScanEntry,
  encodeReplicaPage,
  Namespace,
  OutgoingBuffer,
  type ScanPlace,
  ScanReach,
} from '@memdb/protocol';
import {
  SCAN_KEYS_PER_TICK,
  SCAN_PAGE_BYTES,
  SCAN_PAGE_SLICES,
  SCAN_PAGES_MAX,
  SCAN_SLICE_BYTES,
} from '../model/limits.js';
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
import { isFirm, readSharedSerialHead, recordHasValue, valueExpiresAtMs } from '../model/serial-record.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import type { ScanWindow } from '../storage/index/ordered-scan.js';
import { NO_WATERMARK, type Watermark } from '../storage/index/watermarks.js';

/** Receives a finished, encoded scan page, and the highest LSN among its records (0 if it has none). */
export type OnPage = (body: Uint8Array, lsn: number) => void;

interface PendingPage {
  readonly namespace: number;
  readonly partition: number;
  readonly prefix: Uint8Array;
  readonly done: OnPage;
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
const INDEX_RANGE_COST_KEYS = 32;
/** Converts checksummed bytes to scan budget by a right shift: 2 KiB cost as much as visiting one key. */
const VERIFIED_BYTES_PER_KEY_LOG2 = 11;
const TWO_32 = 4294967296;
const NO_BYTES = new Uint8Array(0);

/**
 * Builds scan pages that list this replica's keys or counters with their timestamps, deletions included. It works in
 * short slices: all scans of the node share a budget of `SCAN_KEYS_PER_TICK`, so that other operations never wait long.
 */
export class ScanPages {
  readonly #window: ScanWindow;
  readonly #timers: Timers;
  readonly #turn: Turn;
  readonly #jobs: PendingPage[] = [];
  #timer: Timer | undefined;
  /** How many more keys all scans together may visit until the next timer tick refills this budget. */
  #budget: number = SCAN_KEYS_PER_TICK;

  constructor(window: ScanWindow, timers: Timers, turn: Turn) {
    this.#window = window;
    this.#timers = timers;
    this.#turn = turn;
  }

  /** Whether the limit on concurrent pages is reached. The caller then refuses the request as overloaded. */
  get full(): boolean {
    return this.#jobs.length >= SCAN_PAGES_MAX;
  }

  /** Builds the scan page of keys or counters that begins at `place`. `done` may be called synchronously or later. */
  buildPage(namespace: number, place: ScanPlace, prefix: Uint8Array, done: OnPage): void {
    const { partition, position, after } = place;
    const entries = new OutgoingBuffer();
    this.#jobs.push({
      namespace,
      partition,
      prefix,
      done,
      entries,
      position,
      after,
      count: 0,
      slices: 0,
      lsn: 0,
      watermark: undefined,
    });
    if (this.#jobs.length === 1) this.#processPendingPages();
  }

  stop(): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
    this.#timer = undefined;
    this.#jobs.length = 0;
  }

  /** Works on the pending scan pages round-robin, one slice at a time, until this tick's budget is used up. */
  #processPendingPages(): void {
    while (this.#budget > 0) {
      const job = this.#jobs.shift();
      if (job === undefined) break;
      if (!this.#scanNextSlice(job)) this.#jobs.push(job);
    }
    this.#timer ??= this.#timers.start(0, () => {
      this.#timer = undefined;
      this.#budget = SCAN_KEYS_PER_TICK;
      if (this.#jobs.length > 0) this.#processPendingPages();
    });
  }

  /**
   * Adds the next range of the index to a scan page. Returns true if the page is complete and was passed to `job.done`.
   */
  #scanNextSlice(job: PendingPage): boolean {
    const window = this.#window;
    // A page has one purge watermark, which explains its missing keys. So it ends early if the watermark moves.
    const watermark = job.namespace === Namespace.key ? window.watermarkOf(job.partition) : NO_WATERMARK;
    job.watermark ??= watermark;
    if (!isSameWatermark(watermark, job.watermark)) return this.#finishPage(job, ScanReach.position);
    window.collect(job.partition, job.position, job.after, job.prefix, job.namespace);
    this.#budget -= INDEX_RANGE_COST_KEYS + window.seen;
    const nowMs = this.#turn.wallMs;
    let verifiedBytes = 0;
    for (let place = 0; place < window.count; place++) {
      if (job.entries.end >= SCAN_PAGE_BYTES) return this.#finishPage(job, ScanReach.lastEntry);
      // The rest of a window of large records has to wait.
      if (verifiedBytes >= SCAN_SLICE_BYTES) {
        this.#budget -= verifiedBytes >>> VERIFIED_BYTES_PER_KEY_LOG2;
        job.position = window.positionOf(place - 1);
        job.after = window.keyOf(place - 1);
        return this.#finishPageIfOutOfSlices(job, ScanReach.lastEntry);
      }
      window.verify(place);
      verifiedBytes += this.#appendRecordToPage(job, place, nowMs);
    }
    this.#budget -= verifiedBytes >>> VERIFIED_BYTES_PER_KEY_LOG2;
    if (window.truncated) return this.#finishPage(job, ScanReach.lastEntry);
    if (window.end === TWO_32) return this.#finishPage(job, ScanReach.end);
    job.position = window.end;
    job.after = NO_BYTES;
    return this.#finishPageIfOutOfSlices(job, ScanReach.position);
  }

  /**
   * Counts a finished slice of work on a scan page. Once the page has used `SCAN_PAGE_SLICES`, completes it and returns
   * true.
   */
  #finishPageIfOutOfSlices(job: PendingPage, reach: number): boolean {
    job.slices++;
    if (job.slices < SCAN_PAGE_SLICES || (reach === ScanReach.lastEntry && job.count === 0)) return false;
    return this.#finishPage(job, reach);
  }

  /**
   * Adds the record at index `place` of the current index range to the scan page, and returns the record's size in
   * bytes.
   */
  #appendRecordToPage(job: PendingPage, place: number, nowMs: number): number {
    const segment = this.#window.segmentOf(place);
    const offset = this.#window.offsetOf(place);
    const { bytes, view } = segment;
    const expiresAtMs = valueExpiresAtMs(view, offset);
    const isKey = job.namespace === Namespace.key;
    const absent = isKey && (!recordHasValue(view, offset) || (expiresAtMs !== 0 && expiresAtMs <= nowMs));
    let counter = recordCounter(view, offset);
    let node = recordNode(view, offset);
    const kindLength = recordKindLength(view, offset);
    const keyLength = this.#window.keyLengthOf(place);
    const keyStart = offset + RECORD_HEADER_BYTES;
    // Under a mere promise the version is still plain. An accepted state beats all plain ones, and ranks by ballot.
    const head = kindOf(kindLength) === RecordKind.serial ? readSharedSerialHead(view, offset) : undefined;
    const serial = head !== undefined && counter !== 0 && (isFirm(head) || 'opening');
    if (head !== undefined && serial !== true) {
      counter = serial === 'opening' ? head.baseCounter : head.stampCounter;
      node = serial === 'opening' ? head.baseNode : head.stampNode;
    }
    appendScanEntry(job.entries, absent, serial, counter, node, bytes, view, keyStart, keyLength);
    job.lsn = Math.max(job.lsn, segment.lsnOf(recordLsnLow(view, offset)));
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

function isSameWatermark(left: Watermark, right: Watermark): boolean {
  return left.counter === right.counter && left.node === right.node && left.cutoffMs === right.cutoffMs;
}
