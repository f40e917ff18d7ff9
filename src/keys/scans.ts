import {
  appendScanKey,
  Consistency,
  counterSeed,
  decodeReplicaPage,
  decodeScanRequest,
  encodeScanReply,
  encodeScanRequest,
  Flag,
  featureOf,
  Namespace,
  OutgoingBuffer,
  type ReplicaPage,
  type ScanPlace,
  scannedNamespace,
} from '@memdb/protocol';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { Queue } from '../model/queue.js';
import { nameHash } from '../model/record.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import { QuorumRead, QuorumReads, type QuorumReadsOptions } from '../replicas/quorum-reads.js';
import { type ReplyError, refusal } from '../requests/replies.js';
import type { ReplyContext, Request } from '../requests/request.js';
import type { Store } from '../storage/store.js';
import { SCAN_PAGE_BYTES } from './limits.js';
import { mergePages } from './merge-pages.js';
import { mayShow } from './readable-names.js';
import type { ScanPages } from './scan-pages.js';

/** Scans that a node coordinates at once; one more is refused, or waits if it is patient. Each holds 7 pages of 32 KiB at most: 1.4 MiB in all. */
const SCANS_MAX = 6;

/** Partitions covered by one scan reply, so that small partitions do not take a request each. */
const SCAN_PARTITIONS_MAX = 64;

/** Approximate number of stored versions examined for one scan reply: about as many as one replica's page can cover. */
const VERSIONS_EXAMINED_PER_SCAN_REPLY = 8192;

export interface ScansOptions extends QuorumReadsOptions {
  readonly hashSeed: number;
  readonly store: Store;
  readonly telemetry: Telemetry;
  readonly pages: ScanPages;
}

const NO_BYTES = new Uint8Array(0);

/** The state of a client's request for one scan page. It queries the replicas of one partition at a time. */
class Scan extends QuorumRead {
  readonly namespace: number;
  readonly prefix: Uint8Array;
  position: number;
  after: Uint8Array;
  /** The encoded keys collected so far for the reply. */
  readonly keys: OutgoingBuffer = new OutgoingBuffer();
  count = 0;
  partitions = 0;
  partitionsMax = 0;
  /** The pages that replicas have returned for the partition being scanned. */
  pages: ReplicaPage[] = [];
  /** The scan page built from the local store, kept here until its records are durable. */
  own: ReplicaPage | undefined;
  /** Whether to also list keys that have a value on one replica and a newer deletion on another. */
  includesUncertain = false;
  /** The place that the client asked for. */
  readonly first: ScanPlace;
  /** The last key in the reply so far. */
  lastKey: Uint8Array = NO_BYTES;

  constructor(opcode: number, { partition, position, after }: ScanPlace, prefix: Uint8Array) {
    super();
    this.opcode = opcode;
    this.namespace = scannedNamespace(opcode);
    this.partition = partition;
    this.position = position;
    this.after = after;
    this.first = { partition, position, after };
    this.prefix = prefix;
    this.consistency = Consistency.quorum;
  }

  override clear(): void {
    super.clear();
    this.pages = [];
    this.own = undefined;
  }

  recordReplicaPage(at: number, page: ReplicaPage): void {
    this.pages.push(page);
    this.answered |= 1 << at;
    // No read repair: the next page is merged from a quorum again.
    this.holders = this.answered;
  }
}

/**
 * Coordinates scans of keys and of counters. It asks a majority of a partition's replicas for their pages from one
 * position on, merges them, and answers with the names and the place where the next page begins. No state is kept
 * between two pages, so a client may continue at any node.
 *
 * Why a key that exists throughout a scan is returned: a majority holds an acknowledged version of it, or a newer one,
 * which is a value too. The majority asked here includes one of those replicas, and the scan never moves beyond the end
 * of that replica's page (`mergePages`). Positions are hashes, so growth of an index, compaction and restarts move no
 * key. By the same intersection, a key is left out if its deletion was acknowledged before the page was asked for.
 * Counters are never deleted, so one that a majority holds is returned.
 */
export class Scans extends QuorumReads<Scan> {
  readonly #options: ScansOptions;
  readonly #answeredPagesMetric: Counter;
  readonly #waiting: Queue<Scan> = new Queue();

  constructor(options: ScansOptions) {
    super(options);
    this.#options = options;
    this.#answeredPagesMetric = options.telemetry.counter('scan_pages_total', 'Pages of scans answered to clients.');
  }

  /** Handles a client's request for the next scan page, with the body `bytes[start, end)`. Throws `ProtocolError`. */
  scan(request: Request, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const { place, prefix } = decodeScanRequest(bytes, view, start, end);
    this.#startScan(request, new Scan(request.opcode, place, prefix));
  }

  /**
   * Scans one page, but also lists keys on whose deletion the replicas disagree. Meant for callers that then read each
   * listed key at quorum.
   */
  scanCandidates(replyTo: ReplyContext, place: ScanPlace, prefix: Uint8Array): void {
    const scan = new Scan(replyTo.opcode, place, prefix);
    scan.includesUncertain = true;
    this.#startScan(replyTo, scan);
  }

  #startScan({ target, opcode, correlation, deadlineMs, isPatient }: ReplyContext, scan: Scan): void {
    const isFull = this.pending >= SCANS_MAX;
    const error = isFull && !isPatient ? TOO_MANY_SCANS_ERROR : this.#reasonToRefuseScan(opcode, scan);
    if (error !== undefined) {
      this.#options.replies.error(target, opcode, correlation, error);
      return;
    }
    scan.target = target;
    scan.correlation = correlation;
    scan.deadlineMs = deadlineMs;
    scan.isPatient = isPatient;
    scan.partitionsMax = this.#maxPartitionsPerReply();
    if (isFull) this.#waiting.push(scan);
    else this.start(scan);
  }

  #startWaiting(): void {
    for (let left = this.#waiting.size; left > 0 && this.pending < SCANS_MAX; left--) {
      const scan = this.#waiting.shift();
      if (scan !== undefined) this.start(scan);
    }
  }

  override sweep(nowMs: number): void {
    super.sweep(nowMs);
    this.#startWaiting();
  }

  protected override fail(scan: Scan, error: ReplyError): void {
    if (error === REPLICAS_BUSY_ERROR && scan.isPatient && !this.#options.deadlines.isOverdue(scan, scan.set)) {
      this.forget(scan);
      scan.clear();
      this.#waiting.push(scan);
    } else super.fail(scan, error);
  }

  /**
   * How many partitions one scan reply may cover, so that its work is bounded even if few keys match the prefix. The
   * size of a partition is estimated from the local store.
   */
  #maxPartitionsPerReply(): number {
    const { sets, store } = this.#options;
    const { keys, tombstones, entries } = store.stats();
    let held = 0;
    for (let partition = 0; partition < sets.partitions; partition++) {
      if (sets.ofPartition(partition).selfIndex !== -1) held++;
    }
    const versionsEach = (1 + keys + tombstones + entries) / Math.max(1, held);
    return Math.min(SCAN_PARTITIONS_MAX, Math.ceil(VERSIONS_EXAMINED_PER_SCAN_REPLY / versionsEach));
  }

  #reasonToRefuseScan(opcode: number, place: ScanPlace): ReplyError | undefined {
    const { links, sets } = this.#options;

    if (place.partition >= sets.partitions) return UNKNOWN_PARTITION_ERROR;
    const older = links.find((link) => link?.isUp === true && !supportsScan(link, opcode));
    return older && peerTooOldError(older.number);
  }

  protected override query(scan: Scan, link: PeerLink): void {
    // A node of an older release has connected since the page was asked for. The other replicas have to answer.
    if (!supportsScan(link, scan.opcode)) return;
    const body = encodeScanRequest(scan, scan.prefix);
    const at = link.begin(scan.opcode, Flag.forwarded, scan.id, this.remainingMs(scan), body.length);
    link.out.bytes.set(body, at);
  }

  protected override queryLocalReplica(scan: Scan): void {
    const { pages, store } = this.#options;
    const { id } = scan;
    const { selfIndex } = scan.set;
    if (pages.full) {
      scan.refusal = REPLICAS_BUSY_ERROR;
      this.onReplicaFailed(scan, selfIndex);
      return;
    }
    const onPage = (body: Uint8Array, lsn: number): void => {
      if (scan.id !== id) return;
      scan.own = decodeReplicaPage(body, new DataView(body.buffer), 0, body.length);
      // The page must wait until its keys and deletions are durable
      // (docs/design/quorum.md#replies-speak-of-durable-records-only).
      if (lsn > store.durableLsn) this.awaitDurable(scan, lsn);
      else this.onLocalLogDurable(scan);
    };
    pages.buildPage(scan.namespace, scan, scan.prefix, onPage);
  }

  protected override onLocalLogDurable(scan: Scan): void {
    if (scan.own === undefined) return;
    scan.recordReplicaPage(scan.set.selfIndex, scan.own);
    this.advance(scan);
  }

  protected override merge(
    scan: Scan,
    at: number,
    bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
  ): void {
    scan.recordReplicaPage(at, decodeReplicaPage(bytes, view, start, end));
  }

  protected override onRefused(scan: Scan, at: number): void {
    scan.refusal = REPLICAS_BUSY_ERROR;
    this.onReplicaFailed(scan, at);
  }

  /** Merges the pages of one partition. Then continues with the next partition, or answers. */
  protected override finish(scan: Scan): void {
    const { hashSeed, sets } = this.#options;
    const seed = scan.namespace === Namespace.counter ? counterSeed(hashSeed) : hashSeed;
    const present = (key: Uint8Array): void => {
      if (!mayShow(scan.target, scan.namespace, key)) return;
      appendScanKey(scan.keys, key);
      scan.lastKey = key;
      scan.count++;
    };
    const reach = mergePages(scan.pages, seed, present, scan.includesUncertain);
    const { partition } = scan;
    if (reach.kind === 'place') {
      const next = { partition, position: reach.position, after: reach.after };
      if (next.after.length === 0 || mayShow(scan.target, scan.namespace, next.after)) this.#replyWithPage(scan, next);
      else this.#endPageBefore(scan, next);
      return;
    }
    if (partition + 1 === sets.partitions) {
      this.#replyWithPage(scan, undefined);
      return;
    }
    scan.partition++;
    scan.position = 0;
    scan.after = NO_BYTES;
    scan.partitions++;
    if (scan.keys.end >= SCAN_PAGE_BYTES / 2 || scan.partitions === scan.partitionsMax) this.#replyWithPage(scan, scan);
    else this.start(scan);
  }

  /**
   * Ends a page at a key that the client may not read, and that the cursor must therefore not name. The cursor goes back
   * to the last listed key of that position, or to the position's beginning. If that would not move it, the scan goes on.
   */
  #endPageBefore(scan: Scan, { partition, position, after }: ScanPlace): void {
    const { first, lastKey, namespace } = scan;
    const hashOf = (key: Uint8Array): number => nameHash(namespace, key, this.#options.hashSeed);
    if (lastKey.length !== 0 && hashOf(lastKey) === hashOf(after))
      this.#replyWithPage(scan, { partition, position, after: lastKey });
    else if (partition !== first.partition || position !== first.position)
      this.#replyWithPage(scan, { partition, position, after: NO_BYTES });
    else {
      scan.after = after;
      this.start(scan);
    }
  }

  /**
   * Bit mask of the replicas worth waiting for. Unreachable ones are left out, since a client can simply retry the
   * page.
   */
  protected override replicasThatMayStillAnswer({ queried, set }: Scan): number {
    return queried | this.reachable(set);
  }

  /**
   * Handles a scan's timeout: replies with the keys of the partitions completed so far, or with an error if there are
   * none.
   */
  protected override expire(scan: Scan): void {
    if (scan.partitions > 0) this.#replyWithPage(scan, scan);
    else super.expire(scan);
  }

  #replyWithPage(scan: Scan, next: ScanPlace | undefined): void {
    const { target, opcode, correlation, keys, count } = scan;
    this.release(scan);
    this.#answeredPagesMetric.value++;
    const body = encodeScanReply(next, count, keys.bytes.subarray(0, keys.end));
    if (target !== undefined) this.#options.replies.body(target, opcode, 0, correlation, body);
    this.#startWaiting();
  }
}

/** Whether the peer's release supports the kind of scan (of keys or of counters) that `opcode` requests. */
function supportsScan({ features }: PeerLink, opcode: number): boolean {
  const needed = featureOf(opcode);
  return (features & needed) === needed;
}

function peerTooOldError(node: number): ReplyError {
  return refusal(
    'not-supported',
    `node ${node} is of an earlier release, which cannot list counters: upgrade it first`,
  );
}

const TOO_MANY_SCANS_ERROR: ReplyError = refusal(
  'overloaded',
  `this node coordinates ${SCANS_MAX} scans already; try again in a moment, or let fewer scans run at once`,
);
const REPLICAS_BUSY_ERROR: ReplyError = refusal(
  'overloaded',
  'too few replicas have capacity for another scan now; try again in a moment, or let fewer scans run at once',
);
const UNKNOWN_PARTITION_ERROR: ReplyError = refusal(
  'bad-request',
  'the scan names a partition that this cluster does not have; it was begun in another cluster',
);
