import {
  decodeTransferListRequest,
  decodeTransferPageRequest,
  encodeTransferList,
  encodeTransferPage,
  Opcode,
  OutgoingBuffer,
  ProtocolError,
  type TransferPageRequest,
  type TransferPlace,
  type TransferVersion,
  type WireTopology,
} from '@memdb/protocol';
import { recordHash } from '../../model/counter-entry.js';
import {
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  recordKeyLength,
  recordKindLength,
} from '../../model/record.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { ScanWindow } from '../../storage/index/ordered-scan.js';
import { type Buckets, bucketOfHash, hasBucket } from '../../storage/index/partition-digests.js';
import { NO_WATERMARK, type Watermark } from '../../storage/index/watermarks.js';
import { appendPaxosPromiseForPeer, appendRecordForPeer } from '../../storage/log/moved-record.js';
import type { Segment } from '../../storage/log/segment.js';
import { isPurgedPaxosState, versionListEntryOf } from '../../storage/partition-versions.js';
import type { Store } from '../../storage/store.js';
import { preferenceListOf } from '../epochs/epoch-roles.js';
import type { PeerRequest } from '../links/peer-request.js';
import { TRANSFER_PAGE_BYTES } from './limits.js';

/** The most replies to partition-transfer requests that a node builds at once: 16 × 256 KiB = 4 MiB. */
const BUILT_REPLIES_MAX = 16;
/** The most requests that wait for that, or for a log sync. */
const PENDING_TRANSFER_REPLIES_MAX = 512;
/** No further reply is built while replies of this size wait for a log sync. */
const UNSYNCED_BYTES_MAX: number = BUILT_REPLIES_MAX * TRANSFER_PAGE_BYTES;

/**
 * A listing of a partition's versions for a transfer ends once it has this many. The last index range read may add 4096
 * more, which still fits the 8192 that a frame holds.
 */
const VERSIONS_PER_TRANSFER_LIST = 4096;

/** The most index ranges read for one reply, and in one turn of the event loop. Each takes 0.3 ms. */
const INDEX_RANGES_PER_TRANSFER_REPLY_MAX = 64;
const INDEX_RANGES_PER_TURN = 6;

export interface TransferSourceOptions {
  readonly self: number;
  readonly store: Store;
  readonly timers: Timers;
}

interface PartitionScanJob {
  readonly request: PeerRequest;
  /** The epoch in which the request arrived. The request is refused if the epoch changes during the scan. */
  readonly epoch: number;
  /** Cursor at which the scan of the partition's index resumes. */
  place: TransferPlace;
  /** Whether the reply carries only the promised ballots of serial (Paxos-managed) keys instead of whole records. */
  readonly isPromises: boolean;
  slices: number;
  /** For a `transferList` request: the hash buckets whose key versions are to be listed. */
  readonly buckets: Buckets;
  readonly watermark: Watermark;
  readonly records: OutgoingBuffer;
  readonly versions: TransferVersion[];
}

const HASH_SPACE_END = 4294967296;
const NO_BYTES = new Uint8Array(0);

/**
 * The sending side of a reconfiguration: serves pages of records or promises, and lists of versions, to a partition's
 * next replicas. It reads the index a few slices at a time, so that no client operation waits for long.
 *
 * Invariants: it answers only as a current replica in the pending epoch, and only once the records are synced.
 */
export class TransferSource {
  readonly #options: TransferSourceOptions;
  #topology: WireTopology;
  readonly #scanJobs: PartitionScanJob[] = [];
  #timer: Timer | undefined;
  /** Number of answers that are being built or wait for a sync. */
  #repliesInProgress = 0;
  #unsyncedBytes = 0;

  constructor(options: TransferSourceOptions, topology: WireTopology) {
    this.#options = options;
    this.#topology = topology;
  }

  onEpoch(topology: WireTopology): void {
    this.#topology = topology;
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    this.#scanJobs.length = 0;
  }

  /** Handles a transferPage or transferList of the current epoch. Throws `ProtocolError` when it is malformed. */
  onRequest(request: PeerRequest, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const list =
      request.opcode === Opcode.transferList ? decodeTransferListRequest(bytes, view, start, end) : undefined;
    const place: TransferPageRequest =
      list === undefined
        ? decodeTransferPageRequest(bytes, view, start, end)
        : { partition: list.partition, position: list.position, after: NO_BYTES };
    if (place.partition >= this.#topology.partitions) {
      throw new ProtocolError('bad-request', start, `there is no partition ${place.partition}`);
    }
    if (!this.#canServePartitionTransfer(place.partition)) {
      request.refuse('not-replica', `partition ${place.partition} does not move from here`);
    } else if (this.#repliesInProgress >= PENDING_TRANSFER_REPLIES_MAX) {
      request.refuse('overloaded', 'too many partitions are copied from this node at once');
    } else {
      this.#repliesInProgress++;
      this.#scanJobs.push({
        request,
        epoch: this.#topology.epoch,
        place,
        isPromises: place.isPromises === true,
        slices: 0,
        buckets: { low: list?.bucketsLow ?? 0, high: list?.bucketsHigh ?? 0 },
        watermark: list?.floor ?? NO_WATERMARK,
        records: new OutgoingBuffer(),
        versions: [],
      });
      this.#planNextSlice();
    }
  }

  /** Whether a reconfiguration is pending and this node is a current replica of the partition. */
  #canServePartitionTransfer(partition: number): boolean {
    const { pending, owners, replicas } = this.#topology;
    return pending !== undefined && preferenceListOf(owners, replicas, partition).includes(this.#options.self);
  }

  readonly #runNextScanSlice = (): void => {
    this.#timer = undefined;
    const job = this.#scanJobs.shift();
    if (job === undefined) return;
    let isAnswered = false;
    for (let left = INDEX_RANGES_PER_TURN; left > 0 && !isAnswered; left--) isAnswered = this.#scanIndexSlice(job);
    if (!isAnswered) this.#scanJobs.splice(BUILT_REPLIES_MAX - 1, 0, job);
    this.#planNextSlice();
  };

  #planNextSlice(): void {
    if (this.#scanJobs.length > 0 && this.#unsyncedBytes < UNSYNCED_BYTES_MAX)
      this.#timer ??= this.#options.timers.start(0, this.#runNextScanSlice);
  }

  /** Scans the next bounded part of the partition's index for a request. True once it is answered or refused. */
  #scanIndexSlice(job: PartitionScanJob): boolean {
    const { store } = this.#options;
    const { partition, position, after } = job.place;
    const window = store.scanWindow;
    if (job.epoch !== this.#topology.epoch)
      return this.#refuseScanJob(job, 'wrong-epoch', 'the epoch has changed meanwhile');
    const isList = job.request.opcode === Opcode.transferList;
    if (job.isPromises && !store.partitionVersions.hasSerial(partition)) return this.#replyWhenSynced(job, undefined);
    window.collect(partition, position, after, NO_BYTES, undefined);
    // Only a page can resume between keys with the same hash; a list cannot.
    if (isList && window.truncated)
      return this.#refuseScanJob(job, 'unavailable', 'too many keys share a hash: take pages');
    if (isList) return this.#addKeyVersionsToReply(job, window);
    for (let at = 0; at < window.count; at++) {
      const segment = window.segmentOf(at);
      const offset = window.offsetOf(at);
      window.verify(at);
      if (job.isPromises) appendPaxosPromiseForPeer(job.records, segment, offset);
      else appendRecordForPeer(job.records, segment, offset, segment.recordSizeAt(offset));
      const isLast = job.records.end >= TRANSFER_PAGE_BYTES || (window.truncated && at === window.count - 1);
      if (isLast)
        return this.#replyWhenSynced(job, cursorAfterRecord(partition, window.positionOf(at), segment, offset));
    }
    return this.#advanceScanCursor(job, window.end);
  }

  /**
   * Adds the scanned keys in the requested hash buckets, with their versions, to the reply. Each record's checksum is
   * verified, because the requester would never fetch a record whose damaged timestamp looks old. The slice
   * ends after `TRANSFER_PAGE_BYTES`.
   */
  #addKeyVersionsToReply(job: PartitionScanJob, window: ScanWindow): boolean {
    const { versions } = job;
    let read = 0;
    for (let at = 0; at < window.count; at++) {
      // A list cannot resume between keys with the same hash.
      const isPlace = at > 0 && window.positionOf(at) !== window.positionOf(at - 1);
      if (isPlace && read >= TRANSFER_PAGE_BYTES) return this.#advanceScanCursor(job, window.positionOf(at));
      const segment = window.segmentOf(at);
      const offset = window.offsetOf(at);
      const { bytes, view } = segment;
      const keyStart = offset + RECORD_HEADER_BYTES;
      const kind = kindOf(recordKindLength(view, offset));
      const hash = recordHash(kind, bytes, view, keyStart, recordKeyLength(view, offset), this.#topology.hashSeed);
      if (!hasBucket(job.buckets, bucketOfHash(hash))) continue;
      window.verify(at);
      if (isPurgedPaxosState(job.watermark, segment, offset)) continue;
      const size = paddedRecordBytes(lengthOf(recordKindLength(view, offset)));
      versions.push({ ...versionListEntryOf(segment, offset, hash, this.#topology.hashSeed, true), bytes: size });
      read += size;
    }
    return this.#advanceScanCursor(job, window.end);
  }

  /** Moves the scan cursor to `position`. Sends the reply, and returns true, if the scan is done or long enough. */
  #advanceScanCursor(job: PartitionScanJob, position: number): boolean {
    if (position === HASH_SPACE_END) return this.#replyWhenSynced(job, undefined);
    job.place = { partition: job.place.partition, position, after: NO_BYTES };
    job.slices++;
    const isLong =
      job.versions.length >= VERSIONS_PER_TRANSFER_LIST || job.slices === INDEX_RANGES_PER_TRANSFER_REPLY_MAX;
    return isLong && this.#replyWhenSynced(job, job.place);
  }

  #replyWhenSynced(job: PartitionScanJob, next: TransferPlace | undefined): true {
    const { store } = this.#options;
    const { request, versions, records } = job;
    const { partition } = job.place;
    const watermark = store.partitionVersions.watermarkOf(partition);
    const body =
      request.opcode === Opcode.transferList
        ? encodeTransferList({ partition, floor: watermark, next: next?.position, versions })
        : encodeTransferPage(partition, watermark, next, records.bytes.subarray(0, records.end));
    this.#unsyncedBytes += body.length;
    store.whenSynced(() => {
      this.#unsyncedBytes -= body.length;
      this.#planNextSlice();
      this.#repliesInProgress--;
      request.answer(body);
    });
    return true;
  }

  #refuseScanJob({ request }: PartitionScanJob, code: 'unavailable' | 'wrong-epoch', message: string): true {
    this.#repliesInProgress--;
    request.refuse(code, message);
    return true;
  }
}

function cursorAfterRecord(
  partition: number,
  position: number,
  { bytes, view }: Segment,
  offset: number,
): TransferPlace {
  const start = offset + RECORD_HEADER_BYTES;
  return { partition, position, after: bytes.slice(start, start + recordKeyLength(view, offset)) };
}
