import { Opcode, PRESSURE_BYTES, writePressure } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import {
  EVICTION_CEILING_MAX_FRACTION,
  EVICTION_CEILING_MIN_FRACTION,
  EVICTION_CEILING_START_FRACTION,
  EVICTION_HIGH_USAGE_FRACTION,
  EVICTION_KEYS_PER_STEP_MAX,
  EVICTION_LOW_USAGE_FRACTION,
  EVICTION_SLOTS_PER_STEP,
  EVICTION_TIME_CONSTANT_MS,
  EVICTION_URGENT_FRACTION,
  EVICTION_URGENT_TIME_CONSTANT_MS,
  entriesSlack,
} from '../model/limits.js';
import { expiryBytes, RecordKind, recordBytes } from '../model/record.js';
import type { Span } from '../model/span.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import type { Store } from '../storage/store.js';
import type { Expiry } from './expiry.js';
import type { Remover } from './remover.js';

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
const STEP_PAUSE_MS = 1;
/** Caps the elapsed time used to compute how many keys to evict next, so that a long pause does not cause a burst. */
const ELAPSED_MS_MAX = 20;
/** How long a peer's report of being over its limits stays valid: ten times the interval between reports. */
const PRESSURE_REPORT_TTL_MS = 200;
/**
 * Once writes have waited for memory for this many periodic checks (one second), the evictor stops assuming that
 * expired values will free enough, and evicts live keys instead.
 */
const WRITE_WAIT_TICKS_MAX = 50;
/**
 * Work charged for moving to the next partition, in index slots, against the search budget of one batch of evictions.
 */
const PARTITION_SWITCH_COST_SLOTS = 16;
/**
 * While memory use is too high, each tick lowers the eviction threshold by this fraction of the overshoot. While it is
 * low, each tick raises the threshold by `CEILING_INCREASE_FRACTION` of `max_memory`.
 */
const CEILING_DECREASE_FRACTION = 0.05;
const CEILING_INCREASE_FRACTION = 0.001;

/**
 * Evicts the least recently used keys when the node holds too much (docs/design/quorum.md#expiry-and-eviction). The
 * memory that expired values are about to free is discounted, so they are removed before any live key.
 *
 * The replicas report to each other how far they exceed their limits, and each evicts its share of the greatest excess.
 * If each went by its own excess, the fullest node would do all the evicting, and only among the keys of which it is
 * the first replica.
 *
 * `#ceiling` bounds the bytes of live versions and index. It is lowered while the memory in use, which includes what
 * compaction has not reclaimed yet, stays too near to `max_memory`.
 */
export class Evictor {
  readonly #options: EvictorOptions;
  readonly #evictions: Counter;
  #ceiling: number;
  /** The `max_memory` setting for which the eviction threshold (`#ceiling`) was last computed. */
  #memoryBytesMax: number;
  /** Fraction of this node's keys that it evicts itself. The other replicas see the same excess and evict the rest. */
  #share = 0;
  /** How many keys may be evicted now. The fractional part carries over to the next batch of evictions. */
  #allowance = 0;
  /** For each member, by how many keys it exceeds its memory or entry limit, and when it reported that. */
  readonly #pressures: Map<number, { readonly keys: number; readonly reportedMs: number }> = new Map();
  /** Size of the largest write that has waited for free memory since the last periodic check; 0 if none has. */
  #awaitedBytes = 0;
  #awaitedBytesBefore = 0;
  #awaitedSweeps = 0;
  /** Bytes that the removal of expired values will soon free, as estimated at the last periodic check. */
  #freeingBytes = 0;
  #hasReportedExcess = false;
  #steppedMs = 0;
  #partition = 0;
  #timer: Timer | undefined;

  constructor(options: EvictorOptions) {
    this.#options = options;
    const { telemetry, limits } = options;
    this.#memoryBytesMax = limits.memoryBytesMax;
    this.#ceiling = limits.memoryBytesMax * EVICTION_CEILING_START_FRACTION;
    this.#evictions = telemetry.counter('evictions_total', 'Keys that this node evicted.');
    this.onLivenessChanged();
    if (limits.memoryBytesMax === 0) return;
    telemetry.gauge('eviction_ceiling_bytes', 'What may be held before keys are evicted.', () => this.#ceiling);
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
    this.#share =
      held.length === 0
        ? 0
        : held.filter((partition) => remover.isFirstReachableReplica(partition)).length / held.length;
  }

  /** Records a peer's report of how many keys it holds beyond its limits. */
  onPeerMemoryPressure(member: number, keys: number): void {
    if (keys === 0) this.#pressures.delete(member);
    else this.#pressures.set(member, { keys, reportedMs: this.#options.turn.nowMs });
  }

  /** Whether a write has waited for free memory during the current or the previous interval between periodic checks. */
  get hasWaitingWrites(): boolean {
    return this.#awaitedBytes + this.#awaitedBytesBefore !== 0;
  }

  /**
   * Whether the write of a value must wait, because it does not fit now and eviction or compaction will free space. The
   * caller polls again in later turns. Hot path.
   */
  mustWriteWait(hash: number, key: Span, valueLength: number): boolean {
    const { store, limits } = this.#options;
    const { candidates } = store;
    const bytes = recordBytes(key.length, expiryBytes(1) + valueLength);
    if (store.admission(bytes, RecordKind.value) === 'memory-full') {
      const heldBytesMax = limits.memoryBytesMax * EVICTION_CEILING_MAX_FRACTION - bytes;
      if (heldBytesMax <= 0 || (candidates.keys === 0 && candidates.heldBytes - this.#freeingBytes > heldBytesMax))
        return false;
    } else {
      if (!store.isFull || candidates.keys === 0) return false;
      if (store.lookup(hash, key.view, key.start, key.length) && store.found.kind === RecordKind.value) return false;
    }
    this.#awaitedBytes = Math.max(this.#awaitedBytes, bytes);
    return true;
  }

  /**
   * Called periodically: adapts the eviction threshold to the memory in use, reports to the peers how far this node
   * exceeds its limits, and starts evicting if needed.
   */
  tick(): void {
    const { limits, store } = this.#options;
    const max = limits.memoryBytesMax;
    if (max !== this.#memoryBytesMax) this.#ceiling *= max / this.#memoryBytesMax;
    this.#memoryBytesMax = max;
    this.#awaitedSweeps = this.#awaitedBytes === 0 ? 0 : this.#awaitedSweeps + 1;
    this.#freeingBytes = this.#awaitedSweeps < WRITE_WAIT_TICKS_MAX ? this.#options.expiry.freeingBytes : 0;
    const tooMuch = store.accountedBytes - this.#freeingBytes - max * EVICTION_HIGH_USAGE_FRACTION;
    if (tooMuch > 0) {
      this.#ceiling = Math.max(
        max * EVICTION_CEILING_MIN_FRACTION,
        this.#ceiling - tooMuch * CEILING_DECREASE_FRACTION,
      );
    } else if (store.accountedBytes < max * EVICTION_LOW_USAGE_FRACTION) {
      this.#ceiling = Math.min(max * EVICTION_CEILING_MAX_FRACTION, this.#ceiling + max * CEILING_INCREASE_FRACTION);
    }
    this.#awaitedBytesBefore = this.#awaitedBytes;
    this.#awaitedBytes = 0;
    this.#reportExcessToPeers();
    if (this.#timer === undefined) this.#evictBatch();
  }

  #reportExcessToPeers(): void {
    const { links, self, turn } = this.#options;
    const excess = Math.max(0, this.#excessKeyCount());
    if (excess === 0 && !this.#hasReportedExcess) return;
    this.#hasReportedExcess = excess > 0;
    for (const link of links) {
      if (link?.isUp !== true) continue;
      const at = link.begin(Opcode.memoryPressure, 0, 0, 0, PRESSURE_BYTES);
      writePressure(link.out.view, at, self, excess);
    }
    const { nowMs } = turn;
    for (const [member, { reportedMs }] of this.#pressures) {
      if (nowMs - reportedMs > PRESSURE_REPORT_TTL_MS) this.#pressures.delete(member);
    }
  }

  /** Evicts one batch of keys, and schedules the next batch while any node exceeds its limits. */
  #evictBatch(): void {
    const excess = this.#greatestExcessOfAnyNode();
    if (excess <= 0) {
      this.#allowance = 0;
      return;
    }
    const { store, sets, turn, timers, remover } = this.#options;
    this.#timer = timers.start(STEP_PAUSE_MS, () => {
      this.#timer = undefined;
      this.#evictBatch();
    });
    const elapsedMs = Math.min(ELAPSED_MS_MAX, turn.nowMs - this.#steppedMs);
    this.#steppedMs = turn.nowMs;
    const timeConstantMs = this.#isNearHardLimit() ? EVICTION_URGENT_TIME_CONSTANT_MS : EVICTION_TIME_CONSTANT_MS;
    const due = this.#allowance + (excess * this.#share * elapsedMs) / timeConstantMs;
    this.#allowance = Math.min(due, excess, EVICTION_KEYS_PER_STEP_MAX);
    let left = Math.floor(this.#allowance);
    this.#allowance -= left;
    const { candidates } = store;
    let slots = EVICTION_SLOTS_PER_STEP;
    while (left > 0 && slots > 0) {
      const before = candidates.slot;
      // Any replica may be the proposer of a serial key.
      const isHeld = candidates.includesSerial
        ? sets.ofPartition(this.#partition).coordinates
        : remover.isFirstReachableReplica(this.#partition);
      const mine = isHeld && this.#isAnyReplicaOverLimit(this.#partition);
      const segment = mine && candidates.next(this.#partition, slots) ? candidates.segment : undefined;
      const outcome = segment && remover.remove(segment, candidates.offset, candidates.hash);
      if (outcome === 'no-capacity') break;
      if (outcome === 'removed') {
        this.#evictions.value++;
        left--;
      }
      slots -= candidates.slot - before;
      if (mine && !candidates.isAtEnd(this.#partition)) continue;
      slots -= PARTITION_SWITCH_COST_SLOTS;
      this.#partition = (this.#partition + 1) % sets.partitions;
      candidates.slot = 0;
    }
  }

  /** Whether memory use or the key count is so close to its limit that writes will soon be refused. */
  #isNearHardLimit(): boolean {
    const { limits, store } = this.#options;
    const { memoryBytesMax, entriesMax } = limits;
    if (memoryBytesMax !== 0 && store.accountedBytes > memoryBytesMax * EVICTION_URGENT_FRACTION) return true;
    return entriesMax !== 0 && store.keys > entriesMax + entriesSlack(entriesMax) / 2;
  }

  /** The largest number of keys by which any node, including this one, exceeds its limits. */
  #greatestExcessOfAnyNode(): number {
    let greatest = this.#excessKeyCount();
    for (const { keys } of this.#pressures.values()) greatest = Math.max(greatest, keys);
    return greatest;
  }

  /** Whether any replica of the partition exceeds its memory or entry limit. */
  #isAnyReplicaOverLimit(partition: number): boolean {
    if (this.#excessKeyCount() > 0) return true;
    return this.#options.sets.preference(partition).some((member) => this.#pressures.has(member));
  }

  /** By how many keys this node exceeds its limits. */
  #excessKeyCount(): number {
    const { limits, store } = this.#options;
    const { candidates } = store;
    const entries = limits.entriesMax === 0 ? 0 : store.keys - limits.entriesMax;
    if (limits.memoryBytesMax === 0) return entries;
    const bytes = candidates.heldBytes - this.#freeingBytes + this.#awaitedBytesBefore - this.#ceiling;
    return bytes <= 0 ? entries : Math.max(entries, Math.ceil(bytes / candidates.averageRecordBytes));
  }
}
