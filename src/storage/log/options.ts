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
  /** Initial number of partitions. A count stored in the log, or set later by `configurePlacement`, overrides it. */
  readonly partitions: number;
  readonly hashSeed: number;
  /** Limit on the memory of log segments and index, in bytes; 0 for no limit. */
  readonly memoryBytesMax: number;
  /** Limit on the number of keys with a value; 0 for no limit. */
  readonly entriesMax: number;
  /**
   * The policy when a limit is reached. In the LRU modes the store only tracks which keys are used; its caller evicts
   * them.
   */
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
  /** Called when a sync fails or an invariant breaks. Nothing more may be acknowledged, and the node must exit. */
  readonly onFatal: (error: Error) => void;
}

export interface StoreStats {
  /** Number of keys that have a value (deleted keys do not count). */
  readonly keys: number;
  readonly tombstones: number;
  /** Number of counter entries. An entry is one node's share of a distributed counter. */
  readonly entries: number;
  readonly registers: number;
  /** Bytes of the records that the index points to. `deadBytes` is the rest of the log. */
  readonly liveBytes: number;
  readonly deadBytes: number;
  /** Memory allocated for segments, whether resident or not. */
  readonly segmentBytes: number;
  readonly indexBytes: number;
  /** Bytes that count against the memory limit: the resident memory of segments, plus the index. */
  readonly accountedBytes: number;
  /** Total size of the log's files, preallocated ones included. */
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

/** The current limits on a store's memory and number of keys, which may change at run time. */
export interface StorageBounds {
  memoryBytesMax: number;
  entriesMax: number;
}
