import { maxFrameBytes, maxReplyFrameBytes, STORED_KEY_BYTES_MAX, VALUE_BYTES_HARD_MAX } from '@memdb/protocol';

/**
 * The node's fixed limits and intervals, each with the arithmetic behind it. Limits of the wire format are in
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
 * Once this many replication frames to a peer are unacknowledged, small batches of records are held back and merged.
 */
export const STREAM_FRAMES_BEFORE_BATCHING = 4;

/** The most refused records that one replication acknowledgement (`streamAck`) lists: 20 bytes each, so 80 KiB. */
export const REFUSALS_PER_REPLICATION_ACK_MAX = 4096;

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
 * Once this much output is queued for a client, its reads are refused. Pausing its input is not enough, since requests
 * already received may ask for thousands of large values.
 */
export const SESSION_OUTPUT_MAX_BYTES: number = 32 * 1024 * 1024;

/**
 * Once a batch has this many bytes of results, its other values are refused: 4096 values of 1000 bytes fit. The reply
 * stays below `maxReplyFrameBytes`: 4 MiB + one more value + 4096 × 524 bytes of errors.
 */
export const BATCH_REPLY_BYTES_MAX: number = 4 * 1024 * 1024;

/**
 * Memory limit, across all connections, for partial results of unfinished batch requests: enough for 16 full batches.
 */
export const BATCH_RESULTS_BYTES_MAX: number = 64 * 1024 * 1024;

/** The most requests whose keys are prefetched together: 64 × 4 cache lines fill half of the processor's L1 cache. */
export const PREFETCHED_REQUESTS_MAX = 64;
/** Prefetching does not pay for fewer requests than this. */
export const PREFETCHED_REQUESTS_MIN = 4;
/**
 * Keys are prefetched only if the store holds at least this many. Fewer fit in the processor's cache anyway: 20,000
 * records of 140 bytes are 3 MB.
 */
export const PREFETCH_STORED_KEYS_MIN = 20_000;

/**
 * A connection is closed if it reads none of its pending output for this long, or stalls in the middle of sending a
 * frame. It may be holding as much memory as the longest frame.
 */
export const SESSION_STALL_MS = 30_000;

/**
 * How often to send a keep-alive to a peer while a large frame from it is still arriving. Shorter than the peer's ping
 * interval (`link-watch.ts`).
 */
export const SLOW_FRAME_KEEPALIVE_MS = 250;

/** How often connections are checked for timeouts and stalls. */
export const SESSION_SWEEP_MS = 500;

/**
 * How long a stopping node waits for its clients to read its goodbye and their replies, and to close. Far more than a
 * round trip, and short for an operator who waits for a restart.
 */
export const GOODBYE_WAIT_MS = 1000;

/** A connection that has not authenticated within this time is closed. */
export const HANDSHAKE_TIMEOUT_MS = 5_000;

/**
 * Unauthenticated connections that are allowed however low `limits.max_connections` is, because all members of the
 * largest cluster dial a node that starts. Each costs about 10 KB.
 */
export const SESSIONS_UNAUTHENTICATED_MIN = 1024;

/** Memory limit, across all connections, for replies held back until their record is durable: 64 replies of 1 MiB. */
export const REPLY_BYTES_AWAITING_SYNC_MAX: number = 64 * 1024 * 1024;

/** How often requests are checked for passed deadlines, and reads for hedging. */
export const SWEEP_INTERVAL_MS = 20;

/** Concurrent quorum reads on a node. Pooled read objects keep buffers of 4 KiB at most. */
export const CONCURRENT_QUORUM_READS_MAX = 65_536;

/**
 * New quorum reads are refused while those in flight hold more than this many bytes of values (128 values of 1 MiB).
 * The reads in flight may still receive as much again from other replicas.
 */
export const IN_FLIGHT_READ_VALUE_BYTES_MAX: number = 128 * 1024 * 1024;

/** A quorum read that waits longer than this asks the remaining replicas too. */
export const READ_HEDGE_MS = 60;

/** Anti-entropy replies that wait for a log sync, for all peers: 64 × a list of 256 KiB = 16 MiB. */
export const ANTI_ENTROPY_REPLIES_AWAITING_SYNC_MAX = 64;

/** Concurrent quorum reads of counters. */
export const COUNTER_READS_MAX = 16_384;

/** The most replies to peers' counter reads that may wait for a log sync: typically 4096 × 3 × 36 bytes = 450 KB. */
export const COUNTER_REPLIES_AWAITING_SYNC_MAX = 4096;

/**
 * Soft limit on the per-node entries of one counter: at this many, no node creates another. It is half of what a frame
 * can carry, so entries created concurrently still fit. A counter has an entry for each node that added to it, and
 * gains another each time its partition moves back to a node.
 */
export const COUNTER_ENTRIES_SOFT_MAX = 1024;

/** Interval between two anti-entropy steps. */
export const ANTI_ENTROPY_TICK_MS = 100;

/** Minimum duration of an anti-entropy cycle over all partitions. */
export const ANTI_ENTROPY_CYCLE_MS = 2000;

/**
 * Delay before a partition that differed is checked again: writes in flight explain most differences, and they
 * arrive within milliseconds.
 */
export const ANTI_ENTROPY_RECHECK_MS = 250;

/** How many partitions anti-entropy repairs concurrently with one peer. */
export const ANTI_ENTROPY_REPAIRS_MAX = 16;

/**
 * How many differing hash buckets of a partition anti-entropy lists key by key before it compares the digests again.
 */
export const ANTI_ENTROPY_BUCKETS_LISTED_MAX = 8;

/**
 * How often anti-entropy rechecks a partition whose differences keep changing (busy keys), before it lists the keys of
 * the differing buckets anyway.
 */
export const ANTI_ENTROPY_BUSY_PARTITION_RECHECKS_MAX = 4;

/**
 * The most consecutive compare-and-repair passes on one partition. At 8 buckets a pass, 16 passes cover all 64 hash
 * buckets twice.
 */
export const ANTI_ENTROPY_PASSES_PER_PARTITION_MAX = 20;

/** Digest tables requested from one peer per tick: each may cost a partition scan, 120 µs at a million keys. */
export const ANTI_ENTROPY_DIGEST_REQUESTS_PER_TICK = 4;

/**
 * The most versions that one anti-entropy fetch (`auditFetch`) requests. Replies are truncated at 256 KiB, which holds
 * 2,000 records of 128 bytes.
 */
export const ANTI_ENTROPY_VERSIONS_PER_FETCH_MAX = 2048;

/** Timeout of an anti-entropy request. */
export const ANTI_ENTROPY_TIMEOUT_MS = 5000;

/**
 * Size limit of one page of records in a partition transfer, which the last record may exceed. Storing a page of
 * 140-byte records takes 1 ms.
 */
export const TRANSFER_PAGE_BYTES: number = 256 * 1024;

/**
 * The most replies to partition-transfer requests that a node builds, or holds for a log sync, at once: 16 × 256 KiB =
 * 4 MiB.
 */
export const PENDING_TRANSFER_REPLIES_MAX = 16;

/**
 * A listing of a partition's versions for a transfer ends once it has this many. The last index range read may add 4096
 * more, which still fits the 8192 that a frame holds.
 */
export const VERSIONS_PER_TRANSFER_LIST = 4096;

/**
 * The most index ranges read for one reply in a partition transfer. Each takes 0.3 ms in its own event-loop turn, 20 ms
 * in all.
 */
export const INDEX_RANGES_PER_TRANSFER_REPLY_MAX = 64;

/** Partitions that a node receives at once: one waits for its source's disk while another one's page is in flight. */
export const INCOMING_TRANSFERS_MAX = 4;

/** Default rate at which a node receives transfers: 128 pages a second, an eighth of a core. */
export const TRANSFER_BYTES_PER_SECOND: number = 32 * 1024 * 1024;

/** How often a node checks for partitions to receive or to hand over. */
export const TRANSFER_TICK_MS = 20;

/**
 * How long a partition transfer pauses after a failure, or to let newer versions in flight arrive: a round trip plus
 * the sync of a slow disk.
 */
export const TRANSFER_WAIT_MS = 100;

/**
 * How many times a partition transfer polls for versions in flight before it lists the partition again: 2 seconds in
 * all.
 */
export const TRANSFER_POLLS_MAX = 20;

/** Partitions that a former replica hands over at once. */
export const HANDOVERS_MAX = 4;

/** The most records in flight from a former replica to a current one that lacks them: 64 × 1 MiB at worst. */
export const HANDOVER_RECORDS_IN_FLIGHT_MAX = 64;

/**
 * How often a former replica announces which partitions it still stores. The announcement repeats, since nodes that
 * were down or had another cluster configuration miss it.
 */
export const ANNOUNCE_HELD_PARTITIONS_INTERVAL_MS = 500;

/** Scans that a node coordinates at once; one more is refused. Each holds 7 pages of 32 KiB at most: 1.4 MiB in all. */
export const SCANS_MAX = 6;

/** The most scan pages that a replica builds at once, for all coordinators: 32 × 32 KiB = 1 MiB. */
export const SCAN_PAGES_MAX = 32;

/**
 * A replica's scan page, or a scan reply, ends once it has this many bytes; its last key may add 64 KiB. Two pages of
 * 450 short keys are read and merged in 0.15 ms.
 */
export const SCAN_PAGE_BYTES: number = 16 * 1024;

/**
 * Keys that all scans of a node may visit per timer tick, which is a millisecond. With verifying, merging and encoding
 * that is a quarter of a core; a million keys take 4 s or more.
 */
export const SCAN_KEYS_PER_TICK = 256;

/**
 * A scan yields to other work once it has checksummed this many bytes, which takes 0.1 ms. The last record may add up
 * to 8 MiB (the default value limit), or 2 ms, just as reading that record would.
 */
export const SCAN_SLICE_BYTES: number = 256 * 1024;

/**
 * The most index ranges read for one scan page. So with a rare prefix a page is returned after about 36 ms, even if
 * empty.
 */
export const INDEX_RANGES_PER_SCAN_PAGE_MAX = 32;

/** Partitions covered by one scan reply, so that small partitions do not take a request each. */
export const SCAN_PARTITIONS_MAX = 64;

/** Approximate number of stored versions examined for one scan reply: about as many as one replica's page can cover. */
export const VERSIONS_EXAMINED_PER_SCAN_REPLY = 8192;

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
/**
 * How many keys are examined per tick for tombstones to purge; a single large partition may exceed this. A key that is
 * not in the CPU cache takes up to half a microsecond, so this is 1 % of a core, and 8 % on a node near its limits.
 */
export const PURGE_KEYS_PER_TICK = 2048;
export const PURGE_KEYS_PER_TICK_NEAR_LIMITS = 16_384;
/**
 * Each key that a purge erases lets purging examine this many more keys. So purging keeps up with any write rate, and
 * speeds up by itself once more than a quarter of the keys can be purged.
 */
export const PURGE_SCAN_KEYS_PER_TOMBSTONE = 4;
/** Partitions whose purge a node runs at once. */
export const CONCURRENT_PURGES_MAX = 128;
/**
 * How many times one purge compares the replicas' bucket digests before it gives up. At full load, writes in flight
 * make a quarter of the buckets differ in each comparison.
 */
export const PURGE_ATTEMPTS_MAX = 10;

/** Backups that a node serves at once. Each keeps the segments of its snapshot from being compacted. */
export const SNAPSHOTS_MAX = 2;

/** A backup's snapshot is released after this long without a request. */
export const SNAPSHOT_IDLE_MS = 30_000;

/** The most keys evicted in one batch. At 2 µs each, a batch blocks the event loop for half a millisecond. */
export const EVICTION_KEYS_PER_STEP_MAX = 256;
/** The most index slots searched for eviction candidates in one batch: 2 ns each when nothing is found. */
export const EVICTION_SLOTS_PER_STEP = 16_384;
/**
 * Initial eviction threshold for live data and index, as a fraction of `max_memory`. The rest is left for garbage that
 * compaction has not reclaimed yet. The threshold then adapts, between the MIN and MAX fractions.
 */
export const EVICTION_CEILING_START_FRACTION = 0.7;
export const EVICTION_CEILING_MIN_FRACTION = 0.25;
export const EVICTION_CEILING_MAX_FRACTION = 0.9;
/**
 * The eviction threshold is lowered while more than this fraction of `max_memory` is in use, and raised while less than
 * `EVICTION_LOW_USAGE_FRACTION` is.
 */
export const EVICTION_HIGH_USAGE_FRACTION = 0.92;
export const EVICTION_LOW_USAGE_FRACTION = 0.87;
/**
 * Time constant with which eviction removes the data above its threshold. It is long compared with a tombstone's
 * replication delay, so that each replica sees what the others evict. It is short compared with the time in which
 * writes at full load (100 MB/s) fill the gap between the threshold and `max_memory`.
 */
export const EVICTION_TIME_CONSTANT_MS = 50;
/** The shorter time constant with which eviction removes excess data when a hard limit is about to be reached. */
export const EVICTION_URGENT_TIME_CONSTANT_MS = 5;
/** Eviction is urgent while more than this fraction of max_memory is in use. */
export const EVICTION_URGENT_FRACTION = 0.95;
/**
 * How far the key count may exceed `max_entries`, with eviction on, before new keys are refused: a sixteenth of the
 * limit, plus two batches of evictions.
 */
export function allowedKeyCountOvershoot(entriesMax: number): number {
  return Math.ceil(entriesMax / 16) + 2 * EVICTION_KEYS_PER_STEP_MAX;
}

/**
 * Index slots scanned for expired values per tick: 100 ns each at worst, 0.4 ms; a million keys take 6 s. The lower rate
 * applies while only the metric `expired_keys` needs the result.
 */
export const EXPIRY_SCAN_SLOTS_PER_TICK = 4096;
export const EXPIRY_COUNT_SLOTS_PER_TICK = 256;
/** The most expired values that a node deletes early (before the periodic purge) in one tick: 25,000 a second. */
export const EXPIRED_VALUES_DELETED_PER_TICK = 512;
/** An expired record above this size is worth deleting early, to free its memory. A smaller one waits for its purge. */
export const EARLY_DELETION_THRESHOLD_BYTES = 256;

/**
 * Target duration of one background checksum pass (the scrub) over all memory and files. A pass takes longer if the
 * scrub's rate limit requires it.
 */
export const SCRUB_CYCLE_MS = 20_000;

/**
 * The longest pause between two slices of the background checksum scrub. The less data there is, the longer the pause.
 */
export const SCRUB_TICK_MS_MAX = 500;
export const SCRUB_TICK_MS_MIN = 20;

/**
 * Bytes of memory verified in one slice: at 1 to 2 GB/s 256 KiB take 0.1 to 0.3 ms, so with a slice every 20 ms the
 * scrub takes at most 1.5 % of a core. 12 MB/s: a million keys in 20 s, 10 GB in a quarter of an hour.
 */
export const SCRUB_SLICE_BYTES_MAX: number = 256 * 1024;
export const SCRUB_SLICE_BYTES_MIN: number = 64 * 1024;

/** Bytes of a file read at once by the scrub: comparing them with memory takes 0.1 ms, opening and reading 0.2. */
export const SCRUB_FILE_PIECE_BYTES: number = 512 * 1024;

/** Members tracked by gossip, former ones too: twice the largest topology. About 400 bytes each, so under 1 MiB. */
export const MEMBERS_MAX = 2048;

/**
 * Rumors per gossip message: 64 × 130 bytes, so 8 KiB at most, and none while nothing changes. When a network partition
 * heals, or many nodes start together, there are as many rumors as members.
 */
export const RUMORS_PER_MESSAGE_MAX = 64;

/**
 * The most write traces that a node keeps open at once, and also the most spans that it keeps for other nodes' traces.
 * Each takes 200 bytes; the limit allows 10,000 a second that last 100 ms.
 */
export const TRACES_MAX = 1024;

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

/** Conflicts that a node remembers: 256 × (4 KiB of key + 2 × 256 bytes of value) = 1.2 MiB at most. */
export const CONFLICTS_KEPT = 256;
export const CONFLICT_VALUE_BYTES_MAX = 256;
/** Rate limit of the conflict log, for workloads where every write conflicts. The metric still counts all. */
export const CONFLICTS_PER_SECOND_MAX = 32;
/** How long the conflict log keeps an entry: a day, so that overwritten values do not stay visible in it. */
export const CONFLICT_AGE_MS_MAX: number = 24 * 3_600_000;

/** Operations in one Paxos round. Building a full proposal takes 0.2 ms. */
export const OPERATIONS_PER_PAXOS_ROUND_MAX = 1024;
/** The most operations with a deduplication id in one Paxos round. A key keeps the ids of at most four such rounds. */
export const OPERATION_IDS_PER_PAXOS_ROUND_MAX = 255;
/**
 * How many operation ids a Paxos-managed key usually keeps to deduplicate retries (63 × 28 bytes = 1.7 KiB). Each
 * queued operation allows `DEDUPLICATION_IDS_PER_QUEUED_OPERATION` more. `serial/id-retention.ts` has the whole rule.
 */
export const SERIAL_REMEMBERED_IDS = 63;
export const DEDUPLICATION_IDS_PER_QUEUED_OPERATION = 4;
/**
 * An id in a key's deduplication list counts as old after one to two times this long. A key keeps at most 8 old ids
 * (224 bytes).
 */
export const DEDUPLICATION_ID_RETENTION_MS = 30_000;
/**
 * For this long after a peer is lost or a retry arrives, keys keep as many operation ids for deduplication as they can.
 * It is five times a client's default timeout.
 */
export const SERIAL_RETRY_WINDOW_MS = 10_000;
/**
 * How many deduplication ids beyond the usual limit all Paxos rounds of a node may carry per `SWEEP_INTERVAL_MS`: 34
 * MB/s. That is enough for one key with hundreds of writers, which has a few hundred rounds a second.
 */
export const EXTRA_DEDUPLICATION_IDS_PER_SWEEP = 24_000;
/**
 * The most operations queued at a node for one key's Paxos rounds; more are refused. They fill 32 rounds if all have
 * ids.
 */
export const SERIAL_WAITING_MAX = 8192;
/**
 * The most idle objects kept in each of the pools of Paxos operations and round drivers: typically 1 KB each. A pooled
 * operation keeps a buffer of at most `POOLED_OPERATION_BUFFER_BYTES_MAX`.
 */
export const POOLED_PAXOS_OBJECTS_MAX = 4096;
export const POOLED_OPERATION_BUFFER_BYTES_MAX = 2048;
/**
 * New serial (Paxos) operations with values are refused while the unanswered ones hold more than this many bytes. The
 * limit applies separately to operations proposed here and to those forwarded to other nodes.
 */
export const PENDING_PAXOS_VALUE_BYTES_MAX: number = 128 * 1024 * 1024;
/**
 * Memory limit for operations queued behind an earlier operation of their connection on the same key. Each counts as
 * 500 bytes plus its key and values, so a hundred thousand short ones fit.
 */
export const PER_KEY_ORDERING_QUEUE_BYTES_MAX: number = 64 * 1024 * 1024;
/**
 * How long a key counts as contended after a Paxos Prepare or a failed round. Meanwhile its operations are routed to
 * its first live replica, so that proposers do not compete.
 */
export const KEY_CONTENTION_WINDOW_MS = 1000;
/**
 * How long a key's first Paxos proposal, which needs all replicas, waits at least for the rest once a majority has
 * accepted it: a few syncs of a busy disk.
 */
export const SERIAL_FIRST_PROPOSAL_WAIT_MS = 8;
/** Bounds of a preempted proposer's randomized exponential backoff. A round takes about 1 ms. */
export const SERIAL_BACKOFF_MS_MIN = 2;
export const SERIAL_BACKOFF_MS_MAX = 100;
/**
 * A Paxos phase that is unanswered after this long begins again in a new ballot, if another replica can be asked. The
 * timeout then doubles up to the maximum, since disks may take seconds to sync.
 */
export const SERIAL_PHASE_TIMEOUT_MS = 500;
export const SERIAL_PHASE_TIMEOUT_MS_MAX = 16_000;
/**
 * How many Paxos-managed keys on which this replica is behind are caught up per tick. Each takes a full Paxos round.
 */
export const SERIAL_CATCH_UP_KEYS_PER_TICK = 8;
/**
 * The most Paxos-managed keys that a replica tracks as needing catch-up: usually 200 bytes each, and 4 MiB in all with
 * keys of 4 KiB.
 */
export const SERIAL_LAGGING_KEYS_MAX = 1024;
/**
 * A replica that is behind on a key starts a catch-up Paxos round after this long, times its rank in the preference
 * list. By then a live proposer has finished (`SERIAL_PHASE_TIMEOUT_MS`), and so has the round of a replica of earlier
 * rank.
 */
export const LAGGING_KEY_CATCH_UP_DELAY_MS = 1000;

/**
 * A log file has at least `storage.segment_size` divided by this, 2 MiB by default, however little data there is. Each
 * new file costs a sync: at 70 MB/s a file of 512 KiB is full after 7 ms, which costs a fifth of the throughput.
 */
export const MIN_LOG_FILE_SIZE_DIVISOR = 8;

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

/** A page of changed keys ends once this many bytes of log were scanned. */
export const LOG_WALK_BYTES: number = 8 * 1024 * 1024;
/**
 * A page of changed keys ends once its keys total this many bytes: about as many short keys as the change feed reads in
 * one batch.
 */
export const LOG_PAGE_BYTES: number = 1024 * 1024;
/**
 * How many log cursors a node caches, so that the next page of the change feed resumes without a search: 100 bytes
 * each.
 */
export const LOG_CURSORS_KEPT = 64;
/**
 * Timeout of the change feed's long poll for a peer's new log records. By then the requester has polled again anyway.
 */
export const LOG_LONG_POLL_MS = 2000;
/**
 * How long the change feed waits for slow replicas before it proceeds with the logs of a majority: longer than a busy
 * disk takes to sync.
 */
export const LOG_STRAGGLER_TIMEOUT_MS = 1000;
/** How long tombstones are kept for watchers while memory is low: still far longer than `WATCH_IDLE_MS`. */
export const DELETIONS_KEPT_LOW_MEMORY_MS = 5000;

/** Memory for the watch requests that wait at a node: 60,000 of them, or fewer with long prefixes. */
export const WATCHERS_BYTES_MAX: number = 64 * 1024 * 1024;
/**
 * How often the change feed checks its waiting watchers. `WATCH_IDLE_MS` is how often their positions in the feed
 * advance while none of their keys changes.
 */
export const WATCH_SWEEP_MS = 50;
export const WATCH_IDLE_MS = 1000;
/**
 * The change feed stops reading changed keys for one batch once it holds this many bytes. Reads already in flight may
 * exceed that, up to `WATCH_STEP_BYTES_MAX`.
 */
export const WATCH_STEP_BYTES: number = 4 * 1024 * 1024;
export const WATCH_STEP_BYTES_MAX: number = 32 * 1024 * 1024;
/**
 * How many keys the change feed reads concurrently at the start of a batch; more if the last batch had short values. Later
 * groups of reads grow up to `WATCH_CONCURRENT_READS_MAX`, which is 8 ms of work.
 */
export const WATCH_CONCURRENT_READS_INITIAL = 16;
export const WATCH_CONCURRENT_READS_INITIAL_SHORT = 128;
export const WATCH_SHORT_VERSION_BYTES = 4096;
export const WATCH_CONCURRENT_READS_MAX = 2048;
/**
 * Once the change feed's replies for one batch total this many bytes, the remaining watchers wait for the next batch.
 */
export const WATCH_STEP_REPLY_BYTES: number = 32 * 1024 * 1024;
/**
 * Least time from the start of one batch of the change feed to that of the next. Each watcher extends it, since a batch
 * looks at all of them.
 */
export const WATCH_STEP_INTERVAL_MS = 2;
export const WATCH_STEP_INTERVAL_MS_PER_WATCHER = 0.003;
/**
 * While the change feed sends more versions than this, it pauses after each batch, for each reply at most
 * `WATCH_PAUSE_MS_PER_REPLY`. So many busy watchers get larger replies instead of loading the node more.
 */
export const WATCH_PROMPT_VERSIONS_PER_MS = 8;
export const WATCH_PAUSE_MS_PER_REPLY = 0.4;
/** For how long the change feed may save up its allowance of versions. */
export const WATCH_PROMPT_BURST_MS = 100;

/**
 * Target size of a page of a collection's B+tree; a larger node is split. Larger pages would make each write cost more
 * bytes.
 */
export const PAGE_BYTES = 1024;
/** Longest value stored inline in a B+tree page. A longer one gets its own page, so that it is written only once. */
export const PAGE_INLINE_VALUE_BYTES_MAX = 256;
/**
 * Longest reply, kept to answer retries, that is stored inline in a collection key's value. A longer one gets its own
 * page.
 */
export const INLINE_STORED_REPLY_BYTES_MAX = 32;
/** How many decoded B+tree pages of collections are cached. */
export const PAGES_CACHED_MAX = 2048;
/**
 * How many periodic sweeps (5 seconds in all) a received collection page is kept while no stored tree refers to it and
 * its key is not being fetched.
 */
export const PAGE_PIN_TIMEOUT_SWEEPS = 250;
/** Unreferenced collection pages freed per event-loop turn (about 0.5 ms), plus one for each newly stored page. */
export const PAGES_FREED_PER_TURN = 1024;
/**
 * The most collection pages in one `pageFetch` request. `PAGE_FRAME_BYTES` is the approximate size limit of a frame of
 * pages.
 */
export const PAGES_PER_FETCH_MAX = 1024;
export const PAGE_FRAME_BYTES: number = 1024 * 1024;
/** Timeout of a request for missing collection pages, after which another replica is tried. */
export const PAGE_FETCH_TIMEOUT_MS = 2000;
/**
 * The most keys whose missing collection pages a node fetches at once; others are fetched when they are next needed.
 * `PAGE_FETCHES_IN_FLIGHT_MAX` limits the requests in flight.
 */
export const KEYS_FETCHING_PAGES_MAX = 4096;
export const PAGE_FETCHES_IN_FLIGHT_MAX = 16;
/** The longest reply of a command on a collection. */
export const COLLECTION_REPLY_BYTES_MAX: number = 32 * 1024 * 1024;

/** The default of `limits.script_timeout`. */
export const SCRIPT_TIMEOUT_MS = 30_000;
