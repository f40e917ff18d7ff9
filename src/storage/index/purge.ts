import { SerialContent } from '@memdb/protocol';
import { NO_BASE, SerialHead } from '@memdb/protocol/internal';
import { kindOfContent } from '../../model/acceptor-rules.js';
import { isRecordPurgedBy, retryBoundOf } from '../../model/purge-rules.js';
import { RECORD_HEADER_BYTES, RecordKind, recordCounter, writeRecordHeader } from '../../model/record.js';
import { goneAtMs, LASTING, readHead } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import type { KeyDirectory } from './key-directory.js';
import {
  ANTI_ENTROPY_TABLE_WORDS,
  type Buckets,
  bucketOfHash,
  hasBucket,
  isAllBuckets,
  toggle,
} from './partition-digests.js';
import type { Watermark } from './watermarks.js';

/** Size of the meta records of a purge, to pass to `Store.room`. */
export const WATERMARK_RECORD_BYTES = 128;

/** What the first replica of a partition asks of each replica, itself included. */
export interface SurveyRequest {
  readonly partition: number;
  /** Only records whose stamp and ballot have lower counters count. */
  readonly counter: number;
  readonly buckets: Buckets;
  /** The highest floor of any replica. What it covers does not count, since some replicas have erased it. */
  readonly watermark: Watermark;
}

/** What this replica is prepared to purge. */
export interface SurveyBounds {
  /** Unix milliseconds: now, and the latest deadline of a value that may go. */
  readonly wallMs: number;
  readonly cutoffMs: number;
  /** Operations up to this sequence may be forgotten. */
  readonly forgets: number;
  /** Deletions above this LSN are kept for watchers. */
  readonly keptLsn: number;
  /** The LSN of the oldest plain write that this node has yet to answer. */
  readonly pendingLsn: number;
}

export interface Survey {
  /** Digests of the requested buckets. */
  readonly table: Int32Array;
  /** The highest counter to which this replica lets the floor rise. */
  readonly limit: number;
  /** How many records a purge would erase, and the top sequence of the operations that they remember. */
  readonly erasable: number;
  readonly forgotten: number;
}

/** One walk over a partition that prepares a purge (docs/design/replication.md#purging-deletions). 50 ns a key. */
export class PartitionSurvey implements Survey {
  readonly table: Int32Array = new Int32Array(ANTI_ENTROPY_TABLE_WORDS);
  limit: number;
  erasable = 0;
  forgotten = 0;
  readonly #request: SurveyRequest;
  readonly #bounds: SurveyBounds;
  #firstGoneMs = Number.POSITIVE_INFINITY;

  constructor({ index, segments, versions }: KeyDirectory, request: SurveyRequest, bounds: SurveyBounds) {
    this.#request = request;
    this.#bounds = bounds;
    this.limit = request.counter;
    const { partition, buckets } = request;
    index.each(partition, (hash, location) => {
      if (!hasBucket(buckets, bucketOfHash(hash))) return;
      this.#visit(hash, segments.segmentAt(location), segments.offsetAt(location));
    });
    if (isAllBuckets(buckets)) versions.firstGoneMs[partition] = this.#firstGoneMs;
  }

  #visit(hash: number, segment: Segment, offset: number): void {
    const { view } = segment;
    const kind = segment.kindAt(offset);
    if (kind > RecordKind.serial) return;
    const { counter, watermark } = this.#request;
    const bounds = this.#bounds;
    const goneMs = goneAtMs(kind, view, offset);
    const isMortal = goneMs !== LASTING;
    if (isMortal && goneMs < this.#firstGoneMs) this.#firstGoneMs = goneMs;
    const lsn = segment.lsnAt(offset);
    if (isMortal && isRecordPurgedBy(watermark, view, offset)) {
      if (lsn <= bounds.keptLsn) this.erasable++;
      return;
    }
    const isSerial = kind === RecordKind.serial;
    const operationsAt = isSerial ? readHead(HEAD, view, offset) : 0;
    const top = isSerial ? HEAD.nextCounter - 1 : recordCounter(view, offset);
    if (isSerial && (top >= counter || HEAD.acceptedCounter === 0)) this.#toggleBase(hash);
    else if (top < counter) toggle(this.table, 0, hash, kind, view, offset);
    if (top >= counter) return;
    // The cutoff never falls, so after a clock error it may cover a value that has not expired.
    const isCovered = isMortal && goneMs <= Math.max(bounds.cutoffMs, watermark.cutoffMs);
    const mustStay = isCovered && (goneMs > bounds.wallMs || lsn > bounds.keptLsn);
    // A write that a serial state has replaced here must not complete its quorum at a replica that has purged that state.
    if (mustStay || (isSerial && lsn > bounds.pendingLsn)) {
      if (top >= (isSerial ? (watermark.serial?.counter ?? 0) : watermark.counter))
        this.limit = Math.min(this.limit, top);
    } else if (isCovered) this.#count(isSerial ? retryBoundOf(HEAD, view, operationsAt) : 0);
  }

  #count(retryBound: number): void {
    if (retryBound > Math.max(this.#bounds.forgets, this.#request.watermark.serial?.forgotten ?? 0)) return;
    this.erasable++;
    this.forgotten = Math.max(this.forgotten, retryBound);
  }

  /**
   * A bare promise and a recent opening count as the plain version that they stand on. A round ranks them by it, so no
   * replica's floor may pass it without knowing it.
   */
  #toggleBase(hash: number): void {
    const isBare = HEAD.acceptedCounter === 0;
    const content = isBare ? HEAD.content : HEAD.baseContent;
    const counter = isBare ? HEAD.stampCounter : HEAD.baseCounter;
    if (content === NO_BASE || content === SerialContent.never || counter >= this.#request.counter) return;
    if (content === SerialContent.tombstone && counter < this.#request.watermark.counter) return;
    const kind = kindOfContent(content);
    writeRecordHeader(BASE, 0, kind, 0, 0, counter, isBare ? HEAD.stampNode : HEAD.baseNode, 0);
    toggle(this.table, 0, hash, kind, BASE, 0);
  }
}

const HEAD = new SerialHead();
const BASE = new DataView(new ArrayBuffer(RECORD_HEADER_BYTES));
