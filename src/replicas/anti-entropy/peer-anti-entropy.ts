import {
  AUDIT_LIST_MAX,
  AUDIT_PARTITIONS_MAX,
  type AuditRoot,
  type AuditVersion,
  decodeAuditDiffering,
  decodeAuditList,
  decodeAuditTable,
  encodeAuditFetch,
  encodeAuditListRequest,
  encodeAuditRoots,
  encodeAuditTableRequest,
  Flag,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameFlags,
  frameOpcode,
  Opcode,
} from '@memdb/protocol';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import { ANTI_ENTROPY_TIMEOUT_MS, ANTI_ENTROPY_VERSIONS_PER_FETCH_MAX } from '../../model/limits.js';
import { missingVersions } from '../../storage/index/missing-versions.js';
import { ANTI_ENTROPY_TABLE_WORDS } from '../../storage/index/partition-digests.js';
import { ingestRecords } from '../../storage/ingest-records.js';
import type { Store } from '../../storage/store.js';
import { ANTI_ENTROPY_TICK_MS } from './limits.js';
import type { AntiEntropyMetrics } from './metrics.js';
import { PartitionRepair } from './partition-repair.js';

/** Minimum duration of an anti-entropy cycle over all partitions. */
const ANTI_ENTROPY_CYCLE_MS = 2000;

/**
 * Delay before a partition that differed is checked again: writes in flight explain most differences, and they
 * arrive within milliseconds.
 */
const ANTI_ENTROPY_RECHECK_MS = 250;

/** How many partitions anti-entropy repairs concurrently with one peer. */
const ANTI_ENTROPY_REPAIRS_MAX = 16;

/**
 * The most consecutive compare-and-repair passes on one partition. At 8 buckets a pass, 16 passes cover all 64 hash
 * buckets twice.
 */
const ANTI_ENTROPY_PASSES_PER_PARTITION_MAX = 20;

/** Digest tables requested from one peer per tick: each may cost a partition scan, 120 µs at a million keys. */
const ANTI_ENTROPY_DIGEST_REQUESTS_PER_TICK = 4;

export interface PeerAntiEntropyOptions {
  readonly store: Store;
  readonly counters: AntiEntropyMetrics;
  /** Partitions of which both this node and the peer are replicas. */
  readonly shared: readonly number[];
  /**
   * Called after fetched versions were stored. `returned`: some are this node's own writes, which it lost in a crash.
   */
  readonly onFetched: (returned: boolean) => void;
  readonly self: number;
}

/** An unanswered request to compare root digests (one per partition) with the peer. */
interface RootDigestsRequest {
  readonly correlation: number;
  readonly partitions: readonly number[];
  readonly requestedMs: number;
}

/**
 * Compares this node's partitions with one peer's in an endless cycle, and fetches the versions that this node lacks.
 * Each side fetches for itself, so that nothing is pushed onto a replica that is busy or full.
 *
 * If the roots of a partition differ, its table of bucket digests is compared after a moment, and then once more, since
 * writes in flight make short-lived differences. Buckets that still differ are listed, and the newer records are
 * fetched. Timing does not matter to a repair, since the newest stamp wins in any order.
 */
export class PeerAntiEntropy {
  readonly #options: PeerAntiEntropyOptions;
  readonly #repairsByPartition: Map<number, PartitionRepair> = new Map();
  /** Partitions that differ and wait for their repair to begin, in order. */
  readonly #partitionsAwaitingRepair: Set<number> = new Set();
  #link: PeerLink | undefined;
  #pendingRootDigestsRequest: RootDigestsRequest | undefined;
  #nextPartitionIndex = 0;
  #nextRootComparisonMs = 0;

  constructor(options: PeerAntiEntropyOptions) {
    this.#options = options;
  }

  /** Number of partitions that differ from the peer's and are being repaired or waiting for repair. */
  get differing(): number {
    return this.#repairsByPartition.size + this.#partitionsAwaitingRepair.size;
  }

  open(link: PeerLink): void {
    this.close();
    this.#link = link;
  }

  close(): void {
    this.#link = undefined;
    this.#pendingRootDigestsRequest = undefined;
    this.#repairsByPartition.clear();
    this.#partitionsAwaitingRepair.clear();
  }

  /** Sends the anti-entropy requests that are due, and abandons those that have timed out. */
  tick(nowMs: number): void {
    const link = this.#link;
    if (link === undefined || this.#options.shared.length === 0) return;
    if (
      this.#pendingRootDigestsRequest !== undefined &&
      nowMs - this.#pendingRootDigestsRequest.requestedMs > ANTI_ENTROPY_TIMEOUT_MS
    )
      this.#pendingRootDigestsRequest = undefined;
    if (this.#pendingRootDigestsRequest === undefined && nowMs >= this.#nextRootComparisonMs)
      this.#requestRootDigests(link, nowMs);
    let tables = 0;
    for (const repair of this.#repairsByPartition.values()) {
      if (repair.correlation !== 0) {
        if (nowMs - repair.requestedMs > ANTI_ENTROPY_TIMEOUT_MS) this.#repairsByPartition.delete(repair.partition);
      } else if (nowMs >= repair.dueMs && tables++ < ANTI_ENTROPY_DIGEST_REQUESTS_PER_TICK)
        this.#requestBucketDigests(link, repair, nowMs);
    }
  }

  /** Handles the peer's reply. Throws `ProtocolError` when it is malformed. */
  onReply(bytes: Uint8Array, view: DataView, start: number, end: number, nowMs: number): void {
    const body = start + FRAME_HEADER_BYTES;
    const correlation = frameCorrelation(view, start);
    const failed = (frameFlags(view, start) & Flag.error) !== 0;
    const opcode = frameOpcode(view, start);
    if (opcode === Opcode.auditRoots) {
      const roots = this.#pendingRootDigestsRequest;
      if (roots?.correlation !== correlation) return;
      this.#pendingRootDigestsRequest = undefined;
      if (!failed) this.#onRootDigestsCompared(roots, decodeAuditDiffering(view, body, end), nowMs);
      return;
    }
    const repair = this.#findRepairByCorrelationId(correlation);
    const link = this.#link;
    if (repair === undefined || link === undefined) return;
    repair.correlation = 0;
    if (failed) {
      this.#repairsByPartition.delete(repair.partition);
      return;
    }
    if (opcode === Opcode.auditTable) this.#onBucketDigests(link, repair, view, start, end, nowMs);
    else if (opcode === Opcode.auditList) this.#onBucketVersions(link, repair, view, body, end, nowMs);
    else {
      const { store } = this.#options;
      const before = store.lastLsn;
      const isStored = ingestRecords(store, bytes, view, body, end);
      this.#onMissingVersionsFetched(link, repair, isStored, store.lastLsn - before, nowMs);
    }
  }

  #requestRootDigests(link: PeerLink, nowMs: number): void {
    const { shared, store, counters } = this.#options;
    const { partitionVersions } = store;
    const partitions = shared.slice(this.#nextPartitionIndex, this.#nextPartitionIndex + AUDIT_PARTITIONS_MAX);
    this.#nextPartitionIndex += partitions.length;
    if (this.#nextPartitionIndex === shared.length) {
      this.#nextPartitionIndex = 0;
      counters.cycles.value++;
    }
    const batches = Math.ceil(shared.length / AUDIT_PARTITIONS_MAX);
    this.#nextRootComparisonMs = nowMs + Math.max(ANTI_ENTROPY_TICK_MS, ANTI_ENTROPY_CYCLE_MS / batches);
    const roots = partitions.map((partition): AuditRoot => {
      return {
        partition,
        floor: partitionVersions.watermarkOf(partition),
        ...partitionVersions.rootDigestOf(partition),
      };
    });
    const correlation = this.#sendRequestToPeer(link, Opcode.auditRoots, encodeAuditRoots(roots));
    this.#pendingRootDigestsRequest = { correlation, partitions, requestedMs: nowMs };
  }

  #onRootDigestsCompared(roots: RootDigestsRequest, differing: readonly number[], nowMs: number): void {
    const different = new Set(differing);
    const equal = roots.partitions.filter((partition) => !different.has(partition));
    for (const partition of equal) this.#partitionsAwaitingRepair.delete(partition);
    for (const partition of differing) {
      if (roots.partitions.includes(partition) && !this.#repairsByPartition.has(partition))
        this.#partitionsAwaitingRepair.add(partition);
    }
    for (const partition of this.#partitionsAwaitingRepair) {
      if (this.#repairsByPartition.size >= ANTI_ENTROPY_REPAIRS_MAX) return;
      this.#partitionsAwaitingRepair.delete(partition);
      this.#repairsByPartition.set(partition, new PartitionRepair(partition, nowMs + ANTI_ENTROPY_RECHECK_MS));
    }
  }

  #requestBucketDigests(link: PeerLink, repair: PartitionRepair, nowMs: number): void {
    const watermark = this.#options.store.partitionVersions.watermarkOf(repair.partition);
    repair.requestedMs = nowMs;
    repair.correlation = this.#sendRequestToPeer(
      link,
      Opcode.auditTable,
      encodeAuditTableRequest(repair.partition, watermark),
    );
  }

  #onBucketDigests(
    link: PeerLink,
    repair: PartitionRepair,
    view: DataView,
    start: number,
    end: number,
    nowMs: number,
  ): void {
    const { store, counters } = this.#options;
    const theirs = decodeAuditTable(view, start + FRAME_HEADER_BYTES, end, ANTI_ENTROPY_TABLE_WORDS);
    const { partition } = repair;
    const differing = repair.compareBucketDigests(
      store.partitionVersions.digestTableOf(partition, theirs.floor),
      theirs.table,
    );
    if (differing === 0) {
      this.#repairsByPartition.delete(partition);
      return;
    }
    counters.differingBuckets.value += differing;
    if (repair.buckets.length === 0) repair.dueMs = nowMs + ANTI_ENTROPY_RECHECK_MS;
    else this.#requestBucketVersions(link, repair, nowMs);
  }

  #requestBucketVersions(link: PeerLink, repair: PartitionRepair, nowMs: number): void {
    const bucket = repair.buckets.pop();
    if (bucket === undefined) {
      // If nothing was fetched, it is the peer that lacks versions, and it fetches them itself.
      if (repair.fetched && repair.checks < ANTI_ENTROPY_PASSES_PER_PARTITION_MAX) {
        repair.dueMs = nowMs + ANTI_ENTROPY_TICK_MS;
        repair.fetched = false;
      } else this.#repairsByPartition.delete(repair.partition);
      return;
    }
    repair.requestedMs = nowMs;
    const watermark = this.#options.store.partitionVersions.watermarkOf(repair.partition);
    repair.correlation = this.#sendRequestToPeer(
      link,
      Opcode.auditList,
      encodeAuditListRequest(repair.partition, watermark, bucket),
    );
  }

  #onBucketVersions(
    link: PeerLink,
    repair: PartitionRepair,
    view: DataView,
    body: number,
    end: number,
    nowMs: number,
  ): void {
    const { partitionVersions } = this.#options.store;
    const { versions, bucket, floor } = decodeAuditList(view, body, end);
    const own = partitionVersions.listBucketVersions(repair.partition, bucket, AUDIT_LIST_MAX, floor);
    repair.missing = missingVersions(own, versions, partitionVersions.watermarkOf(repair.partition));
    this.#fetchMissingVersions(link, repair, nowMs);
  }

  #fetchMissingVersions(link: PeerLink, repair: PartitionRepair, nowMs: number): void {
    const wanted: AuditVersion[] = repair.missing.splice(0, ANTI_ENTROPY_VERSIONS_PER_FETCH_MAX);
    repair.includesOwnWrites = wanted.some(({ node }) => node === this.#options.self);
    if (wanted.length === 0) {
      this.#requestBucketVersions(link, repair, nowMs);
      return;
    }
    repair.requestedMs = nowMs;
    repair.correlation = this.#sendRequestToPeer(link, Opcode.auditFetch, encodeAuditFetch(repair.partition, wanted));
  }

  #onMissingVersionsFetched(
    link: PeerLink,
    repair: PartitionRepair,
    isStored: boolean,
    records: number,
    nowMs: number,
  ): void {
    this.#options.counters.repaired.value += records;
    repair.fetched ||= records !== 0;
    if (records !== 0) this.#options.onFetched(repair.includesOwnWrites);
    // If the store is full the partition stays different, and the next cycle tries again.
    if (isStored) this.#fetchMissingVersions(link, repair, nowMs);
    else this.#repairsByPartition.delete(repair.partition);
  }

  #findRepairByCorrelationId(correlation: number): PartitionRepair | undefined {
    for (const repair of this.#repairsByPartition.values()) if (repair.correlation === correlation) return repair;
    return undefined;
  }

  #sendRequestToPeer(link: PeerLink, opcode: number, body: Uint8Array): number {
    const correlation = link.nextCorrelation();
    link.send(opcode, body, correlation);
    return correlation;
  }
}
