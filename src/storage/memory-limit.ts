import { EVICTION_CEILING_START_FRACTION, SHORT_OF_MEMORY_SHARE } from '../model/limits.js';
import type { Clock } from '../ports/clock.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import type { StorageBounds } from './log/options.js';

/**
 * By this share the memory may pass the limit before writes wait for a backup that holds up compaction. Replication
 * waits when it is passed by as much again.
 */
const EXCESS_SHARE: number = 1 / 32;
const WAIT_GAP_MS_MAX = 1000;
/** When writes have waited for so long, replication waits with them. A node that catches up would otherwise give it all the room. */
const YIELD_AFTER_MS = 100;

/** What the limit asks of compaction. */
export interface Reclaimer {
  /** Whether compaction is freeing memory now. */
  readonly isFreeing: boolean;
  /** Whether it is, or will as soon as no reader holds the segments any more. */
  readonly canFree: boolean;
  readonly outputBytes: number;
}

export interface MemoryLimitOptions {
  readonly bounds: StorageBounds;
  readonly clock: Clock;
  readonly telemetry: Telemetry;
  readonly evicts: boolean;
  readonly compactor: Reclaimer;
  readonly segmentBytes: () => number;
  readonly accountedBytes: () => number;
  readonly liveBytes: () => number;
  /** The part of both that is given up for any write. */
  readonly yieldingBytes: () => number;
  /** Whether pages that count as live are about to be freed. */
  readonly isReleasingPages: () => boolean;
}

/**
 * Judges writes by `storage.max_memory` (docs/design/log.md#the-memory-limit). Only live data makes the store full. While
 * dead records take the room, writes wait for compaction. Hot path.
 */
export class MemoryLimit {
  readonly #options: MemoryLimitOptions;
  /**
   * How far above the limit writes go on, after a backup or a lower limit has left the memory there. Each compaction gives
   * half of what it frees to the writes, so that they do not wait until the whole excess is gone.
   */
  #toleratedBytes = 0;
  /** The same for an excess that replication has left. It does not raise the bound of replication, which would then grow for ever. */
  #grantedBytes = 0;
  #bytesMax = 0;
  /** When a write was last told to wait, and since when all have been; undefined while they go on. */
  #wait: { readonly sinceMs: number; lastMs: number } | undefined;
  #longestWaitMs = 0;
  readonly #waited: Counter;

  constructor(options: MemoryLimitOptions) {
    const { telemetry, liveBytes } = options;
    this.#options = options;
    this.#waited = telemetry.counter(
      'compaction_wait_seconds_total',
      'Time in which writes have waited for compaction.',
    );
    const longest = (): number => this.#longestWaitMs / 1000;
    telemetry.gauge('compaction_longest_wait_seconds', 'The longest such wait since the start.', longest);
    telemetry.gauge('live_bytes', 'The part of accounted_bytes that no compaction frees.', liveBytes);
  }

  /** Whether a write of `bytes` must be refused. A store that evicts is full until its evictor has made room. */
  refuses(bytes: number): boolean {
    const { bounds, evicts, compactor, accountedBytes, liveBytes, yieldingBytes } = this.#options;
    if (bounds.memoryBytesMax === 0) return false;
    const room = bounds.memoryBytesMax + yieldingBytes() - bytes;
    return accountedBytes() > room && (evicts || liveBytes() > room || !compactor.canFree);
  }

  /** Whether the writes that this node coordinates must wait for compaction. */
  get delaysWrites(): boolean {
    const mustWait = this.#exceedsBy(0, false);
    if (mustWait) this.#countWait();
    else this.#wait = undefined;
    return mustWait;
  }

  /** Waiting writes ask again at every sweep, so a longer gap means that they have given up. */
  #countWait(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#wait === undefined || nowMs - this.#wait.lastMs > WAIT_GAP_MS_MAX)
      this.#wait = { sinceMs: nowMs, lastMs: nowMs };
    this.#waited.value += (nowMs - this.#wait.lastMs) / 1000;
    this.#wait.lastMs = nowMs;
    this.#longestWaitMs = Math.max(this.#longestWaitMs, nowMs - this.#wait.sinceMs);
  }

  /** Whether the writes of other nodes must wait too. */
  get delaysReplication(): boolean {
    const { compactor, isReleasingPages } = this.#options;
    // The writes must have had their turn before replication takes the room again.
    return (this.#areWritesStarving && compactor.isFreeing) || this.#exceedsBy(EXCESS_SHARE, isReleasingPages());
  }

  get #areWritesStarving(): boolean {
    const wait = this.#wait;
    if (wait === undefined || wait.lastMs - wait.sinceMs < YIELD_AFTER_MS) return false;
    return this.#options.clock.monotonicMs() - wait.lastMs <= YIELD_AFTER_MS;
  }

  #exceedsBy(share: number, isReleasingPages: boolean): boolean {
    const { bounds, compactor, accountedBytes } = this.#options;
    const max = bounds.memoryBytesMax;
    if (max === 0) return false;
    if (max !== this.#bytesMax) this.#onNewLimit(max);
    const excess = accountedBytes() - compactor.outputBytes - (1 + share) * max;
    if (excess <= 0 || !(isReleasingPages || compactor.canFree)) return false;
    if (!compactor.isFreeing) this.#toleratedBytes = Math.max(this.#toleratedBytes, EXCESS_SHARE * max);
    if (share === 0) return excess > Math.max(this.#toleratedBytes, this.#grantedBytes);
    return excess > this.#replicationSlackBytes;
  }

  /** A peer sends up to a segment at a time. */
  get #replicationSlackBytes(): number {
    return this.#toleratedBytes + 2 * this.#options.segmentBytes();
  }

  #onNewLimit(max: number): void {
    this.#bytesMax = max;
    this.#toleratedBytes = Math.max(0, this.#options.accountedBytes() - max);
  }

  /** Call after each compaction. */
  onFreed(bytes: number): void {
    const excess = this.#options.accountedBytes() + bytes - this.#bytesMax;
    this.#toleratedBytes = Math.max(0, Math.min(this.#toleratedBytes, excess) - bytes / 2);
    // Beyond the bound of replication only the writes themselves can raise the excess.
    const mayRaise = this.#grantedBytes <= EXCESS_SHARE * this.#bytesMax + this.#replicationSlackBytes;
    const granted = bytes !== 0 && mayRaise && this.#areWritesStarving ? excess : Math.min(this.#grantedBytes, excess);
    this.#grantedBytes = Math.max(0, granted - bytes / 2);
  }

  /** Whether live data is near the limit. In a store that evicts that is the steady state. */
  get isShort(): boolean {
    const { bounds, evicts, accountedBytes, liveBytes } = this.#options;
    const bytes = bounds.memoryBytesMax * (evicts ? EVICTION_CEILING_START_FRACTION : SHORT_OF_MEMORY_SHARE);
    return bytes !== 0 && accountedBytes() > bytes && (evicts || liveBytes() > bytes);
  }
}
