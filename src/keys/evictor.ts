import { Opcode, PRESSURE_BYTES, writePressure } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import {
  allowedKeyCountOvershoot,
  EVICTION_CEILING_MAX_FRACTION,
  EVICTION_CEILING_MIN_FRACTION,
  EVICTION_CEILING_START_FRACTION,
  EVICTION_KEYS_PER_STEP_MAX,
} from '../model/limits.js';
import { expiryBytes, RecordKind, recordBytes } from '../model/record.js';
import { collectionBytes } from '../model/serial-record.js';
import type { Span } from '../model/span.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import type { Segment } from '../storage/log/segment.js';
import type { Store } from '../storage/store.js';
import type { Expiry } from './expiry.js';
import type { Remover } from './remover.js';

/** The most index slots searched for eviction candidates in one batch: 2 ns each when nothing is found. */
const EVICTION_SLOTS_PER_STEP = 16_384;

/**
 * The eviction threshold is lowered while more than this fraction of `max_memory` is in use, and raised while less than
 * `EVICTION_LOW_USAGE_FRACTION` is.
 */
const EVICTION_HIGH_USAGE_FRACTION = 0.92;
const EVICTION_LOW_USAGE_FRACTION = 0.87;

/**
 * Time constant with which eviction removes the data above its threshold. It is long compared with a tombstone's
 * replication delay, so that each replica sees what the others evict. It is short compared with the time in which
 * writes at full load (100 MB/s) fill the gap between the threshold and `max_memory`.
 */
const EVICTION_TIME_CONSTANT_MS = 50;

/** The shorter time constant with which eviction removes excess data when a hard limit is about to be reached. */
const EVICTION_URGENT_TIME_CONSTANT_MS = 5;

/** Eviction is urgent while more than this fraction of max_memory is in use. */
const EVICTION_URGENT_FRACTION = 0.95;

/** Limits above which the least recently used keys are evicted; 0 for no limit. */
export interface EvictionLimits {
  readonly memoryBytesMax: number;
  readonly entriesMax: number;
}

export interface EvictorOptions {
  readonly self: number;
  readonly limits: EvictionLimits;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  readonly remover: Remover;
  readonly expiry: Expiry;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
}

/** Pause between two batches of evictions, so that other work can run. */
const PAUSE_BETWEEN_BATCHES_MS = 1;
/** Caps the elapsed time used to compute how many keys to evict next, so that a long pause does not cause a burst. */
const EVICTION_PACING_INTERVAL_MS_MAX = 20;
/** How long a peer's report of being over its limits stays valid: ten times the interval between reports. */
const PRESSURE_REPORT_TTL_MS = 200;
/**
 * Once writes have waited for memory for this many periodic checks (one second), the evictor stops assuming that
 * expired values will free enough, and evicts live keys instead.
 */
const WRITE_WAIT_TICKS_MAX = 50;
/**
 * Each batch of evictions may examine a limited number of index slots. Moving on to the next partition counts as this
 * many slots.
 */
const PARTITION_SWITCH_COST_SLOTS = 16;
/**
 * While memory use is too high, each tick lowers the eviction threshold by this fraction of the overshoot. While it is
 * low, each tick raises the threshold by `THRESHOLD_INCREASE_FRACTION` of `max_memory`.
 */
const THRESHOLD_DECREASE_FRACTION = 0.05;
const THRESHOLD_INCREASE_FRACTION = 0.001;
/**
 * The threshold is not lowered to more than this fraction of `max_memory` below what is held. Eviction is behind then, as while
 * large collections wait for their turns, and would later remove too much.
 */
const EVICTION_BACKLOG_FRACTION = 0.2;
/** The replicas take turns to evict a collection that is above this fraction of `max_memory`, and above their share. */
const LARGE_COLLECTION_FRACTION: number = 1 / 256;
/** The length of such a turn. Its second half is left for the round, and for the reports that the memory is free. */
const LARGE_EVICTION_TURN_MS = 80;

/**
 * Evicts the least recently used keys when the node holds too much (docs/design/quorum.md#expiry-and-eviction). The
 * memory that expired values are about to free is discounted, so they are removed before any live key.
 *
 * The replicas report to each other how far they exceed their limits, and each evicts its share of the greatest excess.
 * If each went by its own excess, the fullest node would do all the evicting, and only among the keys of which it is
 * the first replica.
 *
 * A collection counts as the number of average records that its elements would fill. One collection may free more than
 * all replicas lack together, so they take turns to evict large ones.
 *
 * `#evictionThresholdBytes` bounds the bytes of live versions and index. It is lowered while the memory in use, which
 * includes what compaction has not reclaimed yet, stays too near to `max_memory`.
 */
export class Evictor {
  readonly #options: EvictorOptions;
  readonly #evictions: Counter;
  #evictionThresholdBytes: number;
  /** The `max_memory` setting for which the eviction threshold (`#evictionThresholdBytes`) was last computed. */
  #memoryBytesMax: number;
  /**
   * The fraction of this node's partitions whose keys it is responsible for evicting. Other replicas evict in the rest.
   */
  #ownEvictionFraction = 0;
  /** How many keys may be evicted now. A fraction, or the debt for a collection, carries over to the next batch. */
  #evictionBudgetKeys = 0;
  /** Until then this node evicts nothing, because it has evicted a large collection. */
  #pausedUntilMs = 0;
  /** For each member, by how many keys it exceeds its memory or entry limit, and when it reported that. */
  readonly #excessKeysByPeer: Map<number, { readonly keys: number; readonly reportedMs: number }> = new Map();
  /** Size of the largest write that has waited for free memory since the last periodic check; 0 if none has. */
  #largestWaitingWriteBytes = 0;
  #previousLargestWaitingWriteBytes = 0;
  #ticksWithWaitingWrites = 0;
  /** Bytes that the removal of expired values will soon free, as estimated at the last periodic check. */
  #reclaimableExpiredBytes = 0;
  #hasReportedMemoryPressure = false;
  #lastBatchMs = 0;
  #currentPartition = 0;
  #timer: Timer | undefined;

  constructor(options: EvictorOptions) {
    this.#options = options;
    const { telemetry, limits } = options;
    this.#memoryBytesMax = limits.memoryBytesMax;
    this.#evictionThresholdBytes = limits.memoryBytesMax * EVICTION_CEILING_START_FRACTION;
    this.#evictions = telemetry.counter('evictions_total', 'Keys that this node evicted.');
    this.onLivenessChanged();
    telemetry.gauge(
      'eviction_ceiling_bytes',
      'What may be held before keys are evicted. Far below max_memory, compaction is behind.',
      () => (limits.memoryBytesMax === 0 ? undefined : this.#evictionThresholdBytes),
    );
  }

  /** Keys that this node has evicted since its start. */
  get evictions(): number {
    return this.#evictions.value;
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    this.#timer = undefined;
  }

  /** Recomputes this node's share of the evictions, after a member has become reachable or is suspected to be down. */
  onLivenessChanged(): void {
    const { sets, remover } = this.#options;
    const partitions = Array.from({ length: sets.partitions }, (_, partition) => partition);
    const held = partitions.filter((partition) => sets.ofPartition(partition).selfIndex !== -1);
    this.#ownEvictionFraction =
      held.length === 0
        ? 0
        : held.filter((partition) => remover.isFirstReachableReplica(partition)).length / held.length;
  }

  /** Records a peer's report of the number of keys by which it exceeds its memory or entry limit. */
  onPeerMemoryPressure(member: number, keys: number): void {
    if (keys === 0) this.#excessKeysByPeer.delete(member);
    else this.#excessKeysByPeer.set(member, { keys, reportedMs: this.#options.turn.nowMs });
  }

  /** Whether a write has waited for free memory during the current or the previous interval between periodic checks. */
  get hasWaitingWrites(): boolean {
    return this.#largestWaitingWriteBytes + this.#previousLargestWaitingWriteBytes !== 0;
  }

  /**
   * Whether the write of a value must wait, because it does not fit now and eviction or compaction will free space. The
   * caller polls again in later turns. Hot path.
   */
  mustWriteWaitForMemory(hash: number, key: Span, valueLength: number): boolean {
    const { store } = this.#options;
    const { candidates } = store;
    const bytes = recordBytes(key.length, expiryBytes(1) + valueLength);
    if (store.admission(bytes, RecordKind.value) === 'memory-full') {
      if (!this.canFreeMemoryFor(bytes)) return false;
    } else {
      if (!store.isFull || candidates.keys === 0) return false;
      if (store.lookup(hash, key.view, key.start, key.length) && store.found.kind === RecordKind.value) return false;
    }
    this.#largestWaitingWriteBytes = Math.max(this.#largestWaitingWriteBytes, bytes);
    return true;
  }

  /** Whether eviction or compaction will make room for a write of `bytes`. */
  canFreeMemoryFor(bytes: number): boolean {
    const { store, limits } = this.#options;
    const { keys, heldBytes } = store.candidates;
    const heldBytesMax = limits.memoryBytesMax * EVICTION_CEILING_MAX_FRACTION - bytes;
    return heldBytesMax > 0 && (keys !== 0 || heldBytes - this.#reclaimableExpiredBytes <= heldBytesMax);
  }

  /**
   * Called periodically: adapts the eviction threshold to the memory in use, reports to the peers how far this node
   * exceeds its limits, and starts evicting if needed.
   */
  tick(): void {
    const { limits, store } = this.#options;
    const max = limits.memoryBytesMax;
    if (this.#memoryBytesMax === 0) this.#evictionThresholdBytes = max * EVICTION_CEILING_START_FRACTION;
    else if (max !== this.#memoryBytesMax) this.#evictionThresholdBytes *= max / this.#memoryBytesMax;
    this.#memoryBytesMax = max;
    this.#ticksWithWaitingWrites = this.#largestWaitingWriteBytes === 0 ? 0 : this.#ticksWithWaitingWrites + 1;
    this.#reclaimableExpiredBytes =
      this.#ticksWithWaitingWrites < WRITE_WAIT_TICKS_MAX ? this.#options.expiry.reclaimableBytes : 0;
    const tooMuch = store.accountedBytes - this.#reclaimableExpiredBytes - max * EVICTION_HIGH_USAGE_FRACTION;
    if (tooMuch > 0) {
      const behindBytes = store.candidates.heldBytes - this.#reclaimableExpiredBytes - max * EVICTION_BACKLOG_FRACTION;
      this.#evictionThresholdBytes = Math.max(
        max * EVICTION_CEILING_MIN_FRACTION,
        Math.min(this.#evictionThresholdBytes, behindBytes),
        this.#evictionThresholdBytes - tooMuch * THRESHOLD_DECREASE_FRACTION,
      );
    } else if (store.accountedBytes < max * EVICTION_LOW_USAGE_FRACTION) {
      this.#evictionThresholdBytes = Math.min(
        max * EVICTION_CEILING_MAX_FRACTION,
        this.#evictionThresholdBytes + max * THRESHOLD_INCREASE_FRACTION,
      );
    }
    this.#previousLargestWaitingWriteBytes = this.#largestWaitingWriteBytes;
    this.#largestWaitingWriteBytes = 0;
    this.#reportMemoryPressureToPeers();
    if (this.#timer === undefined) this.#evictBatch();
  }

  #reportMemoryPressureToPeers(): void {
    const { links, self, turn } = this.#options;
    const excess = Math.max(0, this.#localKeysOverLimit());
    if (excess === 0 && !this.#hasReportedMemoryPressure) return;
    this.#hasReportedMemoryPressure = excess > 0;
    for (const link of links) {
      if (link?.isUp !== true) continue;
      const at = link.begin(Opcode.memoryPressure, 0, 0, 0, PRESSURE_BYTES);
      writePressure(link.out.view, at, self, excess);
    }
    const { nowMs } = turn;
    for (const [member, { reportedMs }] of this.#excessKeysByPeer) {
      if (nowMs - reportedMs > PRESSURE_REPORT_TTL_MS) this.#excessKeysByPeer.delete(member);
    }
  }

  /** Evicts one batch of keys, and schedules the next batch while any node exceeds its limits. */
  #evictBatch(): void {
    const excess = this.#maxKeysOverLimitOfAnyNode();
    if (excess <= 0) {
      this.#evictionBudgetKeys = 0;
      return;
    }
    const { store, sets, turn, timers, remover } = this.#options;
    this.#timer = timers.start(PAUSE_BETWEEN_BATCHES_MS, () => {
      this.#timer = undefined;
      this.#evictBatch();
    });
    const elapsedMs = Math.min(EVICTION_PACING_INTERVAL_MS_MAX, turn.nowMs - this.#lastBatchMs);
    this.#lastBatchMs = turn.nowMs;
    if (turn.nowMs < this.#pausedUntilMs) return;
    const timeConstantMs = this.#isNearHardLimit() ? EVICTION_URGENT_TIME_CONSTANT_MS : EVICTION_TIME_CONSTANT_MS;
    const ownExcessKeys = excess * this.#ownEvictionFraction;
    this.#evictionBudgetKeys = Math.min(
      this.#evictionBudgetKeys + (ownExcessKeys * elapsedMs) / timeConstantMs,
      excess,
    );
    let keysLeft = EVICTION_KEYS_PER_STEP_MAX;
    const { candidates } = store;
    let slots = EVICTION_SLOTS_PER_STEP;
    while (this.#evictionBudgetKeys >= 1 && keysLeft > 0 && slots > 0) {
      const before = candidates.slot;
      // Any replica may be the proposer of a serial key.
      const isHeld = candidates.hasSerialKeys
        ? sets.ofPartition(this.#currentPartition).coordinates
        : remover.isFirstReachableReplica(this.#currentPartition);
      const mine = isHeld && this.#isAnyReplicaOverLimit(this.#currentPartition);
      const segment = mine && candidates.next(this.#currentPartition, slots) ? candidates.segment : undefined;
      const outcome = segment && this.#evictCandidate(segment, ownExcessKeys);
      if (outcome === 'wait') break;
      if (outcome === 'removed') keysLeft--;
      slots -= candidates.slot - before;
      if (mine && !candidates.isAtEnd(this.#currentPartition)) continue;
      slots -= PARTITION_SWITCH_COST_SLOTS;
      this.#currentPartition = (this.#currentPartition + 1) % sets.partitions;
      candidates.slot = 0;
    }
    // What could not be spent is not saved up for a burst.
    if (this.#evictionBudgetKeys >= 1) this.#evictionBudgetKeys %= 1;
  }

  /** Evicts the key that the sweep has found, and charges it to the eviction budget. `wait` ends the batch. */
  #evictCandidate(segment: Segment, ownExcessKeys: number): 'removed' | 'skipped' | 'wait' {
    const { store, limits, remover, turn } = this.#options;
    const { candidates } = store;
    const { offset, hash } = candidates;
    const isForMemory = limits.memoryBytesMax !== 0 && (limits.entriesMax === 0 || store.keys <= limits.entriesMax);
    const bytes = isForMemory ? collectionBytes(segment.view, offset) : 0;
    const keys = bytes === 0 ? 1 : Math.max(1, bytes / candidates.averageRecordBytes);
    const isLarge = keys > ownExcessKeys && bytes > limits.memoryBytesMax * LARGE_COLLECTION_FRACTION;
    if (isLarge && !this.#isOwnTurnForLargeEviction() && remover.isResponsibleFor(segment, offset, hash)) {
      // Going on would evict keys that were used more recently.
      candidates.stepBack();
      return 'wait';
    }
    const outcome = remover.remove(segment, offset, hash);
    if (outcome !== 'removed') return outcome === 'skipped' ? outcome : 'wait';
    this.#evictions.value++;
    this.#evictionBudgetKeys -= Math.min(keys, Math.max(1, ownExcessKeys));
    if (!isLarge) return outcome;
    this.#pausedUntilMs = turn.nowMs + LARGE_EVICTION_TURN_MS;
    return 'wait';
  }

  /** Whether it is this node's turn, among the replicas of the partition being swept, to evict a large collection. */
  #isOwnTurnForLargeEviction(): boolean {
    const { sets, self, turn } = this.#options;
    const { members } = sets.ofPartition(this.#currentPartition);
    const place = members.filter((member) => member < self).length;
    return Math.floor(turn.wallMs / (LARGE_EVICTION_TURN_MS / 2)) % (2 * members.length) === 2 * place;
  }

  /** Whether memory use or the key count is so close to its limit that writes will soon be refused. */
  #isNearHardLimit(): boolean {
    const { limits, store } = this.#options;
    const { memoryBytesMax, entriesMax } = limits;
    if (memoryBytesMax !== 0 && store.accountedBytes > memoryBytesMax * EVICTION_URGENT_FRACTION) return true;
    return entriesMax !== 0 && store.keys > entriesMax + allowedKeyCountOvershoot(entriesMax) / 2;
  }

  /** The largest number of keys by which any node, including this one, exceeds its limits. */
  #maxKeysOverLimitOfAnyNode(): number {
    let greatest = this.#localKeysOverLimit();
    for (const { keys } of this.#excessKeysByPeer.values()) greatest = Math.max(greatest, keys);
    return greatest;
  }

  /** Whether any replica of the partition exceeds its memory or entry limit. */
  #isAnyReplicaOverLimit(partition: number): boolean {
    if (this.#localKeysOverLimit() > 0) return true;
    return this.#options.sets.preference(partition).some((member) => this.#excessKeysByPeer.has(member));
  }

  /** By how many keys this node exceeds its limits. */
  #localKeysOverLimit(): number {
    const { limits, store } = this.#options;
    const { candidates } = store;
    const entries = limits.entriesMax === 0 ? 0 : store.keys - limits.entriesMax;
    if (limits.memoryBytesMax === 0) return entries;
    const bytes =
      candidates.heldBytes -
      this.#reclaimableExpiredBytes +
      this.#previousLargestWaitingWriteBytes -
      this.#evictionThresholdBytes;
    return bytes <= 0 ? entries : Math.max(entries, Math.ceil(bytes / candidates.averageRecordBytes));
  }
}
