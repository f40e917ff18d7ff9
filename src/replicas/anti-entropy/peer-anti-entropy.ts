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
  Opcode,
} from '@memdb/protocol';
import { type PeerAnswer, WITHIN_EPOCH } from '../../cluster/links/outgoing-requests.js';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import { ANTI_ENTROPY_VERSIONS_PER_FETCH_MAX } from '../../model/limits.js';
import type { Turn } from '../../ports/turn.js';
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
  readonly turn: Turn;
  readonly counters: AntiEntropyMetrics;
  /** Partitions of which both this node and the peer are replicas. */
  readonly shared: readonly number[];
  /**
   * Called after fetched versions were stored. `returned`: some are this node's own writes, which it lost in a crash.
   */
  readonly onFetched: (returned: boolean) => void;
  readonly self: number;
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
  #isComparingRoots = false;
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
    this.#repairsByPartition.clear();
    this.#partitionsAwaitingRepair.clear();
  }

  /** Sends the anti-entropy requests that are due. */
  tick(nowMs: number): void {
    const link = this.#link;
    if (link === undefined || this.#options.shared.length === 0) return;
    if (!this.#isComparingRoots && nowMs >= this.#nextRootComparisonMs) this.#requestRootDigests(link, nowMs);
    let tables = 0;
    for (const repair of this.#repairsByPartition.values())
      if (nowMs >= repair.dueMs && tables++ < ANTI_ENTROPY_DIGEST_REQUESTS_PER_TICK) this.#requestBucketDigests(repair);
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
    this.#isComparingRoots = link.requests.ask(Opcode.auditRoots, encodeAuditRoots(roots), WITHIN_EPOCH, (answer) => {
      this.#isComparingRoots = false;
      if (answer) this.#onRootDigestsCompared(partitions, decodeAuditDiffering(answer.view, answer.start, answer.end));
    });
  }

  #onRootDigestsCompared(partitions: readonly number[], differing: readonly number[]): void {
    const { nowMs } = this.#options.turn;
    const different = new Set(differing);
    const equal = partitions.filter((partition) => !different.has(partition));
    for (const partition of equal) this.#partitionsAwaitingRepair.delete(partition);
    for (const partition of differing) {
      if (partitions.includes(partition) && !this.#repairsByPartition.has(partition))
        this.#partitionsAwaitingRepair.add(partition);
    }
    for (const partition of this.#partitionsAwaitingRepair) {
      if (this.#repairsByPartition.size >= ANTI_ENTROPY_REPAIRS_MAX) return;
      this.#partitionsAwaitingRepair.delete(partition);
      this.#repairsByPartition.set(partition, new PartitionRepair(partition, nowMs + ANTI_ENTROPY_RECHECK_MS));
    }
  }

  #requestBucketDigests(repair: PartitionRepair): void {
    const watermark = this.#options.store.partitionVersions.watermarkOf(repair.partition);
    const body = encodeAuditTableRequest(repair.partition, watermark);
    this.#ask(repair, Opcode.auditTable, body, (answer) => this.#onBucketDigests(repair, answer));
  }

  #onBucketDigests(repair: PartitionRepair, { view, start, end }: PeerAnswer): void {
    const { store, counters } = this.#options;
    const theirs = decodeAuditTable(view, start, end, ANTI_ENTROPY_TABLE_WORDS);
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
    if (repair.buckets.length === 0) repair.dueMs = this.#options.turn.nowMs + ANTI_ENTROPY_RECHECK_MS;
    else this.#requestBucketVersions(repair);
  }

  #requestBucketVersions(repair: PartitionRepair): void {
    const bucket = repair.buckets.pop();
    if (bucket === undefined) {
      // If nothing was fetched, it is the peer that lacks versions, and it fetches them itself.
      if (repair.fetched && repair.checks < ANTI_ENTROPY_PASSES_PER_PARTITION_MAX) {
        repair.dueMs = this.#options.turn.nowMs + ANTI_ENTROPY_TICK_MS;
        repair.fetched = false;
      } else this.#repairsByPartition.delete(repair.partition);
      return;
    }
    const watermark = this.#options.store.partitionVersions.watermarkOf(repair.partition);
    const body = encodeAuditListRequest(repair.partition, watermark, bucket);
    this.#ask(repair, Opcode.auditList, body, (answer) => this.#onBucketVersions(repair, answer));
  }

  #onBucketVersions(repair: PartitionRepair, { view, start, end }: PeerAnswer): void {
    const { partitionVersions } = this.#options.store;
    const { versions, bucket, floor } = decodeAuditList(view, start, end);
    const own = partitionVersions.listBucketVersions(repair.partition, bucket, AUDIT_LIST_MAX, floor);
    repair.missing = missingVersions(own, versions, partitionVersions.watermarkOf(repair.partition));
    this.#fetchMissingVersions(repair);
  }

  #fetchMissingVersions(repair: PartitionRepair): void {
    const wanted: AuditVersion[] = repair.missing.splice(0, ANTI_ENTROPY_VERSIONS_PER_FETCH_MAX);
    repair.includesOwnWrites = wanted.some(({ node }) => node === this.#options.self);
    if (wanted.length === 0) {
      this.#requestBucketVersions(repair);
      return;
    }
    const body = encodeAuditFetch(repair.partition, wanted);
    this.#ask(repair, Opcode.auditFetch, body, (answer) => this.#onMissingVersionsFetched(repair, answer));
  }

  #onMissingVersionsFetched(repair: PartitionRepair, { bytes, view, start, end }: PeerAnswer): void {
    const { store } = this.#options;
    const before = store.lastLsn;
    const isStored = ingestRecords(store, bytes, view, start, end);
    const records = store.lastLsn - before;
    this.#options.counters.repaired.value += records;
    repair.fetched ||= records !== 0;
    if (records !== 0) this.#options.onFetched(repair.includesOwnWrites);
    // If the store is full the partition stays different, and the next cycle tries again.
    if (isStored) this.#fetchMissingVersions(repair);
    else this.#repairsByPartition.delete(repair.partition);
  }

  /** Sends the next request of a repair. A failure ends the repair, and the next cycle begins another. */
  #ask(repair: PartitionRepair, opcode: number, body: Uint8Array, done: (answer: PeerAnswer) => void): void {
    const isSent = this.#link?.requests.ask(opcode, body, WITHIN_EPOCH, (answer) => {
      if (this.#repairsByPartition.get(repair.partition) !== repair) return;
      if (answer === undefined) this.#repairsByPartition.delete(repair.partition);
      else done(answer);
    });
    if (isSent) repair.dueMs = Number.POSITIVE_INFINITY;
  }
}
