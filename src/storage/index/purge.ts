import { SerialContent } from '@memdb/protocol';
import { NO_BASE, SerialHead } from '@memdb/protocol/internal';
import { recordKindOfContent } from '../../model/acceptor-rules.js';
import { entryGeneration } from '../../model/counter-entry.js';
import { highestKnownOperationSequence, isRecordPurgedBy } from '../../model/purge-rules.js';
import {
  ENTRY_ID_BYTES,
  isEntryKind,
  isPaxosRecordKind,
  RECORD_HEADER_BYTES,
  recordCounter,
  recordKeyLength,
  recordNode,
  writeRecordHeader,
} from '../../model/record.js';
import { deletedOrExpiredAtMs, NEVER_EXPIRES, readSerialHead } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import type { CounterRemovals } from './counter-removals.js';
import type { KeyDirectory } from './key-directory.js';
import {
  ANTI_ENTROPY_TABLE_WORDS,
  type Buckets,
  bucketOfHash,
  hasBucket,
  isAllBuckets,
  xorVersionIntoDigest,
} from './partition-digests.js';
import type { Watermark } from './watermarks.js';

/** Log space needed to record a new purge watermark, to pass to `Store.admission`. */
export const WATERMARK_RECORD_BYTES = 128;

/**
 * Asks a replica for its digests of a partition, to check that all replicas agree before tombstones are purged. The
 * partition's purger sends it to every replica, itself included.
 */
export interface PurgeSurveyRequest {
  readonly partition: number;
  /** The digests cover only records whose stamp and Paxos ballot are below this Lamport counter. */
  readonly counter: number;
  readonly buckets: Buckets;
  /** The purge erases no serial state with an operation id above this sequence number. Infinite in cluster format 9. */
  readonly forgettable: number;
  /**
   * The highest purge watermark of any replica. Records that it covers are skipped, since some replicas have erased
   * them.
   */
  readonly watermark: Watermark;
}

/** The limits that this replica puts on which tombstones and expired values a purge may erase. */
export interface LocalPurgeLimits {
  /** The current time in Unix milliseconds. */
  readonly wallMs: number;
  /** Only values that expired by this time, in Unix milliseconds, may be purged. */
  readonly cutoffMs: number;
  /**
   * Ids of Paxos operations up to this sequence number may be purged, since they are no longer needed to detect
   * retries.
   */
  readonly forgettableSequence: number;
  /** Deletions above this LSN must not be purged yet, because change-feed watchers may not have seen them. */
  readonly keptLsn: number;
  /**
   * LSN of the oldest plain (non-Paxos) write that this node has not answered yet. Newer Paxos states must not be
   * purged.
   */
  readonly pendingLsn: number;
}

export type IndexedKeyCallback = (hash: number, segment: Segment, offset: number) => void;

export interface Survey {
  /** The anti-entropy digests of the requested hash buckets. */
  readonly table: Int32Array;
  /** The highest Lamport counter up to which this replica allows tombstones to be purged. */
  readonly limit: number;
  /** Number of records that a purge would erase. */
  readonly erasable: number;
  /** The highest sequence number among the operation ids that a purge would erase. */
  readonly forgotten: number;
  /** The cutoff of the limits, or less: an expired value that is watched stays until it has become a tombstone. */
  readonly cutoffMs: number;
}

/**
 * Scans a partition before its tombstones are purged, to compute its digests and how far the purge may go
 * (docs/design/replication.md#purging-deletions). Takes 50 ns a key.
 */
export class PartitionPurgeSurvey implements Survey {
  readonly table: Int32Array = new Int32Array(ANTI_ENTROPY_TABLE_WORDS);
  limit: number;
  erasable = 0;
  forgotten = 0;
  cutoffMs: number;
  readonly #isWatched: (segment: Segment, offset: number) => boolean;
  readonly #onBarePromise: IndexedKeyCallback;
  readonly #request: PurgeSurveyRequest;
  readonly #bounds: LocalPurgeLimits;
  readonly #removals: CounterRemovals;
  #firstGoneMs = Number.POSITIVE_INFINITY;

  constructor(
    { index, segments, versions, removals }: KeyDirectory,
    request: PurgeSurveyRequest,
    bounds: LocalPurgeLimits,
    isWatched: (segment: Segment, offset: number) => boolean,
    onBarePromise: IndexedKeyCallback,
  ) {
    this.cutoffMs = bounds.cutoffMs;
    this.#isWatched = isWatched;
    this.#onBarePromise = onBarePromise;
    this.#request = request;
    this.#bounds = bounds;
    this.#removals = removals;
    this.limit = request.counter;
    const { partition, buckets } = request;
    const examine = (hash: number, location: number): void => {
      if (!hasBucket(buckets, bucketOfHash(hash))) return;
      this.#examineRecord(hash, segments.segmentAt(location), segments.offsetAt(location));
    };
    if (isAllBuckets(buckets)) {
      index.eachRecord(partition, examine);
      versions.firstGoneMs[partition] = this.#firstGoneMs;
    } else index.each(partition, examine);
  }

  #examineRecord(hash: number, segment: Segment, offset: number): void {
    const { view } = segment;
    const kind = segment.kindAt(offset);
    const { counter, watermark } = this.#request;
    const bounds = this.#bounds;
    const goneMs = deletedOrExpiredAtMs(kind, view, offset);
    const isPurgeable = goneMs !== NEVER_EXPIRES && !this.#removals.isNeeded(hash, view, offset);
    if (isPurgeable && goneMs < this.#firstGoneMs) this.#firstGoneMs = goneMs;
    const lsn = segment.lsnAt(offset);
    if (goneMs !== NEVER_EXPIRES && isRecordPurgedBy(watermark, view, offset)) {
      if (isPurgeable && lsn <= bounds.keptLsn) this.erasable++;
      return;
    }
    if (goneMs > watermark.cutoffMs && goneMs <= this.cutoffMs && this.#isWatched(segment, offset))
      this.cutoffMs = Math.ceil(goneMs) - 1;
    if (isEntryKind(kind)) this.#digestEntryId(hash, kind, view, offset);
    const isSerial = isPaxosRecordKind(kind);
    const operationsAt = isSerial ? readSerialHead(SCRATCH_SERIAL_HEAD, view, offset) : 0;
    const top = isSerial ? SCRATCH_SERIAL_HEAD.nextCounter - 1 : recordCounter(view, offset);
    if (isSerial && (top >= counter || SCRATCH_SERIAL_HEAD.acceptedCounter === 0))
      this.#digestUnderlyingVersion(hash, segment, offset);
    else if (top < counter) xorVersionIntoDigest(this.table, 0, hash, kind, view, offset);
    if (top >= counter) return;
    // The cutoff never falls, so after a clock error it may cover a value that has not expired.
    const isCovered = isPurgeable && goneMs <= Math.max(bounds.cutoffMs, watermark.cutoffMs);
    const mustStay = isCovered && (goneMs > bounds.wallMs || lsn > bounds.keptLsn);
    // A pending write that this serial state replaced must not reach its quorum at a replica that purged the state.
    if (mustStay || (isSerial && lsn > bounds.pendingLsn)) {
      if (top >= (isSerial ? (watermark.serial?.counter ?? 0) : watermark.counter))
        this.limit = Math.min(this.limit, top);
    } else if (isCovered)
      this.#countIfErasable(isSerial ? highestKnownOperationSequence(SCRATCH_SERIAL_HEAD, view, operationsAt) : 0);
  }

  /** The id counts even if the entry's stamp is too new, since an older state may still be on its way to a replica that lacks it. */
  #digestEntryId(hash: number, kind: number, view: DataView, offset: number): void {
    const generation = entryGeneration(
      view,
      offset + RECORD_HEADER_BYTES + recordKeyLength(view, offset) - ENTRY_ID_BYTES,
    );
    writeRecordHeader(SCRATCH_RECORD_HEADER, 0, kind, 0, 0, generation, recordNode(view, offset), 0);
    xorVersionIntoDigest(this.table, 0, hash, ~kind, SCRATCH_RECORD_HEADER, 0);
  }

  #countIfErasable(retryBound: number): void {
    if (retryBound > Math.max(this.#bounds.forgettableSequence, this.#request.watermark.serial?.forgotten ?? 0)) return;
    this.erasable++;
    this.forgotten = Math.max(this.forgotten, retryBound);
  }

  /**
   * Adds to the digest the plain (non-Paxos) version underlying a key that has only a promise, or a recent first
   * proposal made without Prepare. Paxos rounds rank such states by that version, so a replica's purge watermark may
   * pass the version only if the replica has seen it.
   */
  #digestUnderlyingVersion(hash: number, segment: Segment, offset: number): void {
    const isBare = SCRATCH_SERIAL_HEAD.acceptedCounter === 0;
    const content = isBare ? SCRATCH_SERIAL_HEAD.content : SCRATCH_SERIAL_HEAD.baseContent;
    const counter = isBare ? SCRATCH_SERIAL_HEAD.stampCounter : SCRATCH_SERIAL_HEAD.baseCounter;
    if (content === NO_BASE || content === SerialContent.never || counter >= this.#request.counter) return;
    if (content === SerialContent.tombstone && counter < this.#request.watermark.counter) return;
    const kind = recordKindOfContent(content);
    writeRecordHeader(
      SCRATCH_RECORD_HEADER,
      0,
      kind,
      0,
      0,
      counter,
      isBare ? SCRATCH_SERIAL_HEAD.stampNode : SCRATCH_SERIAL_HEAD.baseNode,
      0,
    );
    xorVersionIntoDigest(this.table, 0, hash, kind, SCRATCH_RECORD_HEADER, 0);
    // Anti-entropy does not see that version. If the replicas differ in it, no purge is agreed until a round has settled the key.
    if (isBare) this.#onBarePromise(hash, segment, offset);
  }
}

const SCRATCH_SERIAL_HEAD = new SerialHead();
const SCRATCH_RECORD_HEADER = new DataView(new ArrayBuffer(RECORD_HEADER_BYTES));
