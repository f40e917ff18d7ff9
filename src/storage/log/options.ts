import type { Clock } from '../../ports/clock.js';
import type { Disk } from '../../ports/disk.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { Timers } from '../../ports/timers.js';
import type { Segment } from './segment.js';

/**
 * When a record counts as durable: `sync` after it was synced, `interval` after it was written to the file (which is
 * synced every `syncIntervalMs`), `none` at once (there are no files).
 */
export type Durability = 'sync' | 'interval' | 'none';

/** Whether a record can be appended. `busy` ends by itself within moments, `disk-full` when space is freed. */
export type Admission = 'ok' | 'busy' | 'disk-full' | 'memory-full';

/** The policy at the memory and entry bounds: new values are refused, or least recently used keys are evicted. */
export type EvictionMode = 'reject' | 'lru' | 'allkeys-lru';

export interface StoreOptions {
  /** The data directory, locked; undefined exactly when `durability` is `none`. */
  readonly disk: Disk | undefined;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly telemetry: Telemetry;
  readonly durability: Durability;
  readonly syncIntervalMs: number;
  /** Largest size of a segment: a power of two that holds the largest record plus `SEGMENT_OVERHEAD_BYTES`. */
  readonly segmentBytes: number;
  /** Smallest size of a log file: a power of two up to `segmentBytes`. */
  readonly fileBytesMin?: number;
  /** Compress the files of sealed segments. Needs an LZ4 codec. */
  readonly compression?: boolean;
  /** Used until `configurePlacement` is called, unless the log already holds a placement. */
  readonly partitions: number;
  readonly hashSeed: number;
  /** Bound on `accountedBytes`; 0 for none. */
  readonly memoryBytesMax: number;
  /** Bound on keys with a value; 0 for none. */
  readonly entriesMax: number;
  /** With `lru` the store only tracks which keys are used; its caller evicts them. */
  readonly eviction: EvictionMode;
  /**
   * The lowest LSN that a reader may still access, through a cursor or a segment kept from an append; by default there
   * is no reader. Only segments below it are recycled.
   */
  readonly readLsn?: () => number;
  /**
   * Records up to `lsn` are now durable. Called at the end of a sync, or inside `commit` in modes `interval` and
   * `none`; never inside `append`.
   */
  readonly onDurable: (lsn: number) => void;
  /** Called when there may be free space again after `admission` refused a record. */
  readonly onCapacity: () => void;
  /** A sync failed or an invariant broke: nothing more may be acknowledged, and the node exits. */
  readonly onFatal: (error: Error) => void;
}

export interface StoreStats {
  /** Keys with a value, and keys whose newest version is a tombstone. */
  readonly keys: number;
  readonly tombstones: number;
  /** Entries of counters. */
  readonly entries: number;
  /** Record bytes that the index points to, and those it no longer does. */
  readonly liveBytes: number;
  readonly deadBytes: number;
  /** Memory allocated for segments, touched or not. */
  readonly segmentBytes: number;
  readonly indexBytes: number;
  /** What the memory bound counts: touched segment memory and the index. */
  readonly accountedBytes: number;
  /** Sizes of the log's files, prepared ones included. */
  readonly logBytesOnDisk: number;
  readonly segments: number;
  readonly preparedSegments: number;
  readonly lastBatchBytes: number;
}

/** The location of the last appended record. The object is reused. */
export interface Appended {
  segment: Segment;
  offset: number;
  /** Size including padding. */
  bytes: number;
}

/** The current values of the bounds in `StoreOptions`. */
export interface StorageBounds {
  memoryBytesMax: number;
  entriesMax: number;
}
