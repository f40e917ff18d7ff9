import { maxFrameBytes, maxReplyFrameBytes, STORED_KEY_BYTES_MAX, VALUE_BYTES_HARD_MAX } from '@memdb/protocol';

/**
 * The fixed limits and intervals that several parts of a node share. Limits of the wire format are in
 * `protocol/src/limits.ts`; those that an operator sets are in the configuration.
 */

/**
 * The most log bytes sent to one peer and not yet acknowledged. At 100 MB/s and 50 ms until a durable acknowledgement,
 * 5 MB are in flight.
 */
export const STREAM_WINDOW_BYTES: number = 8 * 1024 * 1024;

/**
 * The most log bytes in one replication frame (`streamRun`), which one large record may exceed. Large enough to
 * amortise the overhead per frame, and small enough to interleave with other traffic.
 */
export const REPLICATION_BATCH_BYTES_MAX: number = 256 * 1024;

/**
 * The longest frame that a peer may send, 64.3 MiB: a full replication batch that ends with the largest possible record
 * (a cluster configuration takes only 10 MB). It ignores this node's size limits for clients, since the peer may have
 * higher ones, and a rejected batch would block replication.
 */
export const PEER_FRAME_BYTES_MAX: number =
  maxFrameBytes(STORED_KEY_BYTES_MAX, VALUE_BYTES_HARD_MAX) + REPLICATION_BATCH_BYTES_MAX;

/**
 * The most output queued for one peer before its connection is reset: two replication windows (a reconfiguration
 * resends the first), each exceeded by the longest frame, and 48 MiB for everything else.
 */
export const PEER_OUTPUT_QUEUE_BYTES_MAX: number = 64 * 1024 * 1024 + 2 * PEER_FRAME_BYTES_MAX;

/** The longest reply that a peer may send: a forwarded `quorumGet` that returns seven versions of 64 MiB. */
export const PEER_REPLY_BYTES_MAX: number = maxReplyFrameBytes(VALUE_BYTES_HARD_MAX);

/**
 * The most refusals of one peer's replicated records that may wait for a log sync. It covers a full replication window
 * plus one batch of minimal (28-byte) records; with a lower limit the same batch would be resent and refused forever.
 * 300,000 refusals of 70 bytes take 21 MB.
 */
export const REFUSALS_AWAITING_SYNC_MAX: number = Math.ceil((STREAM_WINDOW_BYTES + REPLICATION_BATCH_BYTES_MAX) / 28);

/**
 * Once this much output is queued for a client, the node stops reading its requests. A full pipeline of small replies
 * fits.
 */
export const SESSION_OUTPUT_PAUSE_BYTES: number = 1024 * 1024;

/**
 * How long a stopping node waits for its clients to read its goodbye and their replies, and to close. Far more than a
 * round trip, and short for an operator who waits for a restart.
 */
export const GOODBYE_WAIT_MS = 1000;

/** How often requests are checked for passed deadlines, and reads for hedging. */
export const SWEEP_INTERVAL_MS = 20;
/** The same on a node that has nothing to do. */
export const RESTING_SWEEP_INTERVAL_MS = 200;
/** The default of `cluster.silent_after`. */
export const SILENT_AFTER_MS = 80;

/**
 * The most versions that one anti-entropy fetch (`auditFetch`) requests. Replies are truncated at 256 KiB, which holds
 * 2,000 records of 128 bytes.
 */
export const ANTI_ENTROPY_VERSIONS_PER_FETCH_MAX = 2048;

/** Default rate at which a node receives transfers: 128 pages a second, an eighth of a core. */
export const TRANSFER_BYTES_PER_SECOND: number = 32 * 1024 * 1024;

/**
 * Timing of purges, which erase tombstones and expired values. Simulations shorten these times. The `…ShortMs` values
 * apply while memory is low.
 */
export interface PurgeTiming {
  /** How often a node looks for partitions to purge. */
  readonly tickMs: number;
  /** A partition is purged at most this often, since each purge takes messages and a record. */
  readonly intervalMs: number;
  readonly intervalShortMs: number;
  /**
   * Minimum age of the versions that a purge erases. By then nearly all writes are fully replicated, and their Paxos
   * rounds have ended.
   */
  readonly ageMs: number;
  /**
   * How long a deleted or expired Paxos-managed key is kept for the sake of its operation ids, so that retries are
   * still deduplicated. `remembersShortMs`, used while memory is low, equals a client's default timeout.
   */
  readonly remembersMs: number;
  readonly remembersShortMs: number;
}
export const PURGE_TIMING: PurgeTiming = {
  tickMs: 100,
  intervalMs: 2000,
  intervalShortMs: 500,
  ageMs: 1000,
  remembersMs: 30_000,
  remembersShortMs: 2000,
};

/** The most keys evicted in one batch. At 2 µs each, a batch blocks the event loop for half a millisecond. */
export const EVICTION_KEYS_PER_STEP_MAX = 256;
/**
 * Initial eviction threshold for live data and index, as a fraction of `max_memory`. The rest is left for garbage that
 * compaction has not reclaimed yet. The threshold then adapts, between the MIN and MAX fractions.
 */
export const EVICTION_CEILING_START_FRACTION = 0.7;
export const EVICTION_CEILING_MIN_FRACTION = 0.25;
export const EVICTION_CEILING_MAX_FRACTION = 0.9;
/** A node that evicts nothing is short of memory when live data takes this share of `max_memory`. */
export const SHORT_OF_MEMORY_SHARE = 0.85;
/**
 * How far the key count may exceed `max_entries`, with eviction on, before new keys are refused: a sixteenth of the
 * limit, plus two batches of evictions.
 */
export function allowedKeyCountOvershoot(entriesMax: number): number {
  return Math.ceil(entriesMax / 16) + 2 * EVICTION_KEYS_PER_STEP_MAX;
}

/** An expired record above this size is worth deleting early, to free its memory. A smaller one waits for its purge. */
export const EARLY_DELETION_THRESHOLD_BYTES = 256;

/**
 * Bytes of memory verified in one slice: at 1 to 2 GB/s 256 KiB take 0.1 to 0.3 ms, so with a slice every 20 ms the
 * scrub takes at most 1.5 % of a core. That is 12 MB/s, or 10 GB in a quarter of an hour.
 */
export const SCRUB_SLICE_BYTES_MAX: number = 256 * 1024;
export const SCRUB_SLICE_BYTES_MIN: number = 64 * 1024;

/**
 * An operation that takes longer is logged, unless `log.slow` says otherwise: ten times what a quorum of busy disks
 * takes.
 */
export const SLOW_OPERATION_MS = 100;

/**
 * One operation in this many is sampled, unless `log.sample` says otherwise. A sample costs 100 ns, which is negligible
 * when spread over 64 operations.
 */
export const DEFAULT_TRACE_ONE_IN_N = 64;

/**
 * New serial (Paxos) operations with values are refused while the unanswered ones hold more than this many bytes. The
 * limit applies separately to operations proposed here and to those forwarded to other nodes.
 */
export const PENDING_PAXOS_VALUE_BYTES_MAX: number = 128 * 1024 * 1024;

/** Limits of the change feed. Simulations lower them, so that small tests already hit them. */
export interface WatchLimits {
  /** The most log records scanned for one page of changed keys. Verifying the checksums of that many takes 2 ms. */
  readonly walkRecords: number;
  /** The most changed keys that the change feed reads in one step (one batch of updates for watchers). */
  readonly stepKeys: number;
  /** How long a node keeps tombstones while watchers follow its log. */
  readonly deletionsKeptMs: number;
}
export const WATCH_LIMITS: WatchLimits = { walkRecords: 32_768, stepKeys: 32_768, deletionsKeptMs: 60_000 };

/**
 * The change feed stops reading changed keys for one batch once it holds this many bytes. Reads already in flight may
 * exceed that, up to `WATCH_STEP_BYTES_MAX`.
 */
export const WATCH_STEP_BYTES: number = 4 * 1024 * 1024;
export const WATCH_STEP_BYTES_MAX: number = 32 * 1024 * 1024;

/** How many decoded B+tree pages of collections are cached. */
export const PAGES_CACHED_MAX = 2048;
/** The longest reply of a command or transaction, at a node that has the memory for it. */
export const REPLY_BYTES_MAX: number = 512 * 1024 * 1024;

/**
 * The same at a process with this `storage.max_memory`, or 0 for none. A reply takes about four times its size, and must fit the
 * reserve beyond that limit (docs/reference/memory.md#sizing). The longest value always fits.
 */
export function replyBytesWithin(maxMemoryBytes: number): number {
  const bytes = VALUE_BYTES_HARD_MAX + Math.floor(maxMemoryBytes / 2 ** 25) * 2 ** 20;
  return maxMemoryBytes === 0 ? REPLY_BYTES_MAX : Math.min(bytes, REPLY_BYTES_MAX);
}

/** How much of a long reply is copied and sent in one turn. */
export const REPLY_PART_BYTES_MAX: number = 1024 * 1024;

/** The default of `limits.script_timeout`. */
export const SCRIPT_TIMEOUT_MS = 30_000;

/** A Redis connection is read in pieces of this size, and buffers as much without a share of its node's budget. */
export const REDIS_READ_BYTES: number = 16 * 1024;

/** A question about a part of a value of this length neither copies it nor checks it whole. */
export const LONG_VALUE_BYTES: number = 16 * 1024;

/** How long a connection between nodes stays open after its access key was removed, so that they can prove another. */
export const PEER_KEY_REVOCATION_GRACE_MS = 3000;

/** A read that full disks hold up is refused this long before its deadline, so that its caller learns the cause. */
export const FULL_DISK_NOTICE_MS = 200;
