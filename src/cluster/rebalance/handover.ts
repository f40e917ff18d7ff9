import {
  type AuditVersion,
  decodeAuditList,
  decodeAuditTable,
  encodeAuditListRequest,
  encodeAuditTableRequest,
  Opcode,
  VERSION_EXPIRES,
  VERSION_HEADER_BYTES,
  writeStamp,
} from '@memdb/protocol';
import {
  kindOf,
  lengthOf,
  RECORD_HEADER_BYTES,
  recordCounter,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from '../../model/record.js';
import { missingVersions } from '../../storage/index/missing-versions.js';
import { ANTI_ENTROPY_TABLE_WORDS } from '../../storage/index/partition-digests.js';
import type { Segment } from '../../storage/log/segment.js';
import type { Store } from '../../storage/store.js';
import type { PeerAnswer } from '../links/outgoing-requests.js';
import { TRANSFER_WAIT_MS } from './limits.js';
import type { AskReplica } from './partition-fill.js';

/** The most records in flight from a former replica to a current one that lacks them: 64 × 1 MiB at worst. */
const HANDOVER_RECORDS_IN_FLIGHT_MAX = 64;

export interface HandoverOptions {
  readonly store: Store;
  readonly ask: AskReplica;
  /** LSN in this node's log up to which a member has acknowledged the write stream. */
  readonly cursorOf: (member: number) => number;
  /** Whether this node still coordinates an unanswered write to the partition. */
  readonly isPending: (partition: number) => boolean;
}

/**
 * The next phase in handing a partition over to one replica: wait until it has acknowledged this node's writes
 * (`stream`), compare digests, list its key versions, and send those that it lacks.
 */
type HandoverPhase =
  | { readonly kind: 'stream' }
  | { readonly kind: 'compare' }
  | { readonly kind: 'list'; readonly buckets: readonly number[] }
  | { readonly kind: 'send'; readonly lacking: readonly AuditVersion[]; readonly buckets: readonly number[] };

/**
 * Hands a partition that this node used to own to each of its replicas in turn. First the replica must acknowledge the
 * stream of all writes that this node coordinated. Then the two compare digests, because this node may also hold writes
 * from a node that is gone, or from before the replica had the partition. For each bucket that differs the replica
 * lists its versions and is sent the missing ones.
 *
 * Invariant: `isDone` means that every replica durably holds all of this node's versions in the partition, or newer ones.
 */
export class Handover {
  readonly partition: number;
  readonly #options: HandoverOptions;
  /** The partition's replicas that are not yet known to hold all of this node's data for it. */
  readonly #replicas: number[];
  #step: HandoverPhase = { kind: 'stream' };
  /**
   * The LSN up to which each replica must acknowledge this node's log. It is set to the log's end once this node has no
   * more writes to the partition in flight, and is 0 until then.
   */
  #streamTargetLsn = 0;
  #requestsInFlight = 0;
  #hasRequestFailed = false;
  /** Backoff after a failure: the handover sends no request before this monotonic time. */
  #backoffUntilMs = 0;

  constructor(partition: number, replicas: readonly number[], options: HandoverOptions) {
    this.partition = partition;
    this.#replicas = [...replicas];
    this.#options = options;
  }

  get isDone(): boolean {
    return this.#replicas.length === 0;
  }

  get isAwaitingReply(): boolean {
    return this.#requestsInFlight > 0;
  }

  /** Continues the handover until it is done, or has to wait for a reply or for a backoff to end. */
  advance(nowMs: number): void {
    const { store, isPending } = this.#options;
    if (this.#streamTargetLsn === 0) {
      if (isPending(this.partition)) return;
      this.#streamTargetLsn = store.lastLsn;
    }
    while (!this.isDone && !this.isAwaitingReply && nowMs >= this.#backoffUntilMs)
      this.#runNextHandoverPhase(this.#replicas[0], nowMs);
  }

  #runNextHandoverPhase(replica: number, nowMs: number): void {
    const { store, cursorOf } = this.#options;
    const { partition } = this;
    const watermark = store.partitionVersions.watermarkOf(partition);
    switch (this.#step.kind) {
      case 'stream':
        if (cursorOf(replica) >= this.#streamTargetLsn) this.#step = { kind: 'compare' };
        else this.#hasRequestFailed = true;
        break;
      case 'compare':
        this.#request(replica, Opcode.auditTable, encodeAuditTableRequest(partition, watermark), nowMs, (answer) =>
          this.#onReplicaBucketDigests(answer),
        );
        break;
      case 'list': {
        const [bucket, ...buckets] = this.#step.buckets;
        if (bucket === undefined) this.#finishHandoverToReplica();
        else {
          this.#request(
            replica,
            Opcode.auditList,
            encodeAuditListRequest(partition, watermark, bucket),
            nowMs,
            (answer) => this.#onReplicaKeyVersions(answer, bucket, buckets),
          );
        }
        break;
      }
      case 'send':
        this.#sendMissingVersions(replica, this.#step.lacking, this.#step.buckets, nowMs);
    }
    this.#moveToNextReplicaIfFailed(nowMs);
  }

  #moveToNextReplicaIfFailed(nowMs: number): void {
    if (this.#hasRequestFailed && this.#requestsInFlight === 0) this.#moveToNextReplica(nowMs);
  }

  #request(replica: number, opcode: number, body: Uint8Array, nowMs: number, done: (answer: PeerAnswer) => void): void {
    const isSent = this.#options.ask(replica, opcode, body, (answer) => {
      if (answer === undefined) this.#hasRequestFailed = true;
      else done(answer);
      this.#requestsInFlight--;
      this.#moveToNextReplicaIfFailed(nowMs);
    });
    if (isSent) this.#requestsInFlight++;
    else this.#hasRequestFailed = true;
  }

  /** After a failure, moves the current replica to the end of the queue, and backs off before trying the next. */
  #moveToNextReplica(nowMs: number): void {
    const replica = this.#replicas.shift();
    if (replica !== undefined) this.#replicas.push(replica);
    this.#step = { kind: 'stream' };
    this.#hasRequestFailed = false;
    this.#backoffUntilMs = nowMs + TRANSFER_WAIT_MS;
  }

  #onReplicaBucketDigests({ view, start, end }: PeerAnswer): void {
    const theirs = decodeAuditTable(view, start, end, ANTI_ENTROPY_TABLE_WORDS);
    const own = this.#options.store.partitionVersions.digestTableOf(this.partition, theirs.floor);
    const buckets: number[] = [];
    for (let at = 0; at < own.length; at += 2) {
      if (own[at] !== theirs.table[at] || own[at + 1] !== theirs.table[at + 1]) buckets.push(at / 2);
    }
    this.#step = { kind: 'list', buckets };
  }

  #onReplicaKeyVersions({ view, start, end }: PeerAnswer, bucket: number, buckets: readonly number[]): void {
    const { partitionVersions } = this.#options.store;
    const theirs = decodeAuditList(view, start, end);
    const own = partitionVersions.listBucketVersions(this.partition, bucket, Number.POSITIVE_INFINITY, theirs.floor);
    const lacking = missingVersions(theirs.versions, own, theirs.floor);
    this.#step = lacking.length === 0 ? { kind: 'list', buckets } : { kind: 'send', lacking, buckets };
  }

  /**
   * Sends a replica the next batch of key versions that it lacks. It acknowledges each once it durably holds that
   * version or a newer one.
   */
  #sendMissingVersions(
    replica: number,
    lacking: readonly AuditVersion[],
    buckets: readonly number[],
    nowMs: number,
  ): void {
    const rest = lacking.slice(HANDOVER_RECORDS_IN_FLIGHT_MAX);
    this.#step = rest.length === 0 ? { kind: 'list', buckets } : { kind: 'send', lacking: rest, buckets };
    this.#options.store.partitionVersions.forEachRecordOfVersions(
      this.partition,
      lacking.slice(0, HANDOVER_RECORDS_IN_FLIGHT_MAX),
      (segment, offset) => {
        this.#request(replica, Opcode.repair, encodeRepairRequest(segment, offset), nowMs, () => {});
        return true;
      },
    );
  }

  #finishHandoverToReplica(): void {
    this.#replicas.shift();
    this.#step = { kind: 'stream' };
  }
}

/**
 * Encodes a log record as the body of a `repair` request. Key, expiry and value are copied as one block, since the
 * record has them in the same order.
 */
function encodeRepairRequest({ bytes, view }: Segment, offset: number): Uint8Array {
  const kindLength = recordKindLength(view, offset);
  const rest = bytes.subarray(offset + RECORD_HEADER_BYTES, offset + lengthOf(kindLength));
  const body = new Uint8Array(VERSION_HEADER_BYTES + rest.length);
  const out = new DataView(body.buffer);
  const options = recordExpiresAtMs(view, offset) === 0 ? 0 : VERSION_EXPIRES;
  out.setUint32(0, kindOf(kindLength) | (options << 8) | (recordKeyLength(view, offset) << 16), true);
  writeStamp(out, 4, recordCounter(view, offset), recordNode(view, offset));
  body.set(rest, VERSION_HEADER_BYTES);
  return body;
}
