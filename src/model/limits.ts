import { maxFrameBytes, maxReplyFrameBytes, STORED_KEY_BYTES_MAX, VALUE_BYTES_HARD_MAX } from '@memdb/protocol';

/**
 * The node's fixed limits and intervals, each with the arithmetic behind it. Limits of the wire format are in
 * `protocol/src/limits.ts`; those that an operator sets are in the configuration.
 */

/** Unacknowledged bytes of log per peer. At 100 MB/s and 50 ms to a durable answer, 5 MB are in flight. */
export const STREAM_WINDOW_BYTES: number = 8 * 1024 * 1024;

/** Bytes of log in one streamRun frame, plus one oversized record: enough to amortise, little enough to interleave. */
export const STREAM_RUN_BYTES_MAX: number = 256 * 1024;

/**
 * The longest frame that a peer may send: a run that ends with the longest possible record, 64.3 MiB (an epoch has 10
 * MB). It ignores this node's limits for clients, since the peer may have higher ones, and a rejected run would block
 * its stream.
 */
export const PEER_FRAME_BYTES_MAX: number =
  maxFrameBytes(STORED_KEY_BYTES_MAX, VALUE_BYTES_HARD_MAX) + STREAM_RUN_BYTES_MAX;

/**
 * Bytes waiting for one peer before its link is reset: two stream windows (a new epoch sends the first again), each
 * overrun by the longest frame, and 48 MiB for everything else.
 */
export const PEER_RETAINED_BYTES_MAX: number = 64 * 1024 * 1024 + 2 * PEER_FRAME_BYTES_MAX;

/** The longest answer of a peer: to a quorumGet that was forwarded, with seven versions of 64 MiB. */
export const PEER_REPLY_BYTES_MAX: number = maxReplyFrameBytes(VALUE_BYTES_HARD_MAX);

/** With this many unacknowledged streamRun frames, small runs (batches of records) are held back and merged. */
export const STREAM_FRAMES_EAGER = 4;

/** Refusals named in one streamAck: 20 bytes each, so 80 KiB. */
export const STREAM_REFUSALS_MAX = 4096;

/**
 * Refusals per peer that wait for a log sync: one for each record, of 28 bytes at least, in a full window and one more
 * run. With fewer, the same run would be refused over and over. 300,000 of 70 bytes are 21 MB.
 */
export const STREAM_REFUSALS_HELD_MAX: number = Math.ceil((STREAM_WINDOW_BYTES + STREAM_RUN_BYTES_MAX) / 28);

/** Output waiting for a client before its requests are no longer read. It fits a full pipeline of small replies. */
export const SESSION_OUTPUT_PAUSE_BYTES: number = 1024 * 1024;

/**
 * Output waiting for a client above which its reads are refused: one chunk of requests, read before the pause took
 * effect, may ask for thousands of large values.
 */
export const SESSION_OUTPUT_MAX_BYTES: number = 32 * 1024 * 1024;

/**
 * Once a batch has this many bytes of results, its other values are refused: 4096 values of 1000 bytes fit. The reply
 * stays below `maxReplyFrameBytes`: 4 MiB + one more value + 4096 × 524 bytes of errors.
 */
export const BATCH_REPLY_BYTES_MAX: number = 4 * 1024 * 1024;

/** Results that wait for the last item of their batch, for all connections: those of 16 full batches. */
export const BATCH_RESULTS_BYTES_MAX: number = 64 * 1024 * 1024;

/** Requests whose keys are prefetched together: 64 × 4 cache lines are half of a first-level cache. */
export const LOOKAHEAD_FRAMES_MAX = 64;
/** Prefetching does not pay for fewer requests than this. */
export const LOOKAHEAD_FRAMES_MIN = 4;
/** With fewer keys, lookups hit the processor's cache anyway: 20,000 records of 140 bytes are 3 MB. */
export const WARM_KEYS_MIN = 20_000;

/**
 * A connection is closed if it reads none of its pending output for this long, or stalls in the middle of sending a
 * frame. It may be holding as much memory as the longest frame.
 */
export const SESSION_STALL_MS = 30_000;

/** Keep-alive interval to a peer whose frame is still arriving: shorter than its ping interval (`link-watch.ts`). */
export const SLOW_FRAME_MS = 250;

/** How often connections are checked for timeouts and stalls. */
export const SESSION_SWEEP_MS = 500;

/**
 * How long a stopping node waits for its clients to read its goodbye and their replies, and to close. Far more than a
 * round trip, and short for an operator who waits for a restart.
 */
export const GOODBYE_WAIT_MS = 1000;

/** A connection that has not proved a key within this time is closed. */
export const HANDSHAKE_TIMEOUT_MS = 5_000;

/**
 * Unauthenticated connections that are allowed however low `limits.max_connections` is, because all members of the
 * largest cluster dial a node that starts. Each costs about 10 KB.
 */
export const SESSIONS_UNAUTHENTICATED_MIN = 1024;

/** Replies held until their record is durable, in bytes, for all connections: 64 in flight × 1 MiB. */
export const HELD_REPLY_BYTES_MAX: number = 64 * 1024 * 1024;

/** How often requests are checked for passed deadlines, and reads for hedging. */
export const SWEEP_INTERVAL_MS = 20;

/** Concurrent quorum reads on a node. Pooled read objects keep buffers of 4 KiB at most. */
export const READS_MAX = 65_536;

/**
 * Bytes of long values in running quorum reads above which no further read begins: 128 of 1 MiB. The running ones may
 * receive as much again from other replicas.
 */
export const READ_VALUES_BYTES_MAX: number = 128 * 1024 * 1024;

/** A quorum read that waits longer than this asks the remaining replicas too. */
export const READ_HEDGE_MS = 60;

/** Anti-entropy replies that wait for a log sync, for all peers: 64 × a list of 256 KiB = 16 MiB. */
export const ANTI_ENTROPY_ANSWERS_HELD_MAX = 64;

/** Concurrent quorum reads of counters. */
export const COUNTER_READS_MAX = 16_384;

/**
 * Replies with counter entries that wait for a log sync, for all peers: typically 4096 × 3 × 36 bytes = 450 KB.
 */
export const COUNTER_ANSWERS_HELD_MAX = 4096;

/**
 * No node adds a new entry to a counter that has this many. It is half of what a frame carries, so simultaneous
 * additions still fit. A counter has an entry for each node, and another each time its partition returns to a node.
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

/** Partitions per peer that are repaired at once. Others wait their turn. */
export const ANTI_ENTROPY_REPAIRS_MAX = 16;

/** Buckets listed for one partition before its table of bucket digests is compared again. */
export const ANTI_ENTROPY_BUCKETS_LISTED_MAX = 8;

/** Checks of a partition whose differences keep changing (busy keys) before its buckets are listed anyway. */
export const ANTI_ENTROPY_UNSTABLE_CHECKS_MAX = 4;

/** Consecutive checks of one partition, each followed by a repair: 16 × 8 buckets list all 64 twice over. */
export const ANTI_ENTROPY_CHECKS_MAX = 20;

/** Digest tables requested from one peer per tick: each may cost a partition scan, 120 µs at a million keys. */
export const ANTI_ENTROPY_TABLES_PER_TICK = 4;

/**
 * Versions requested in one auditFetch. Replies are truncated at 256 KiB, which holds 2,000 records of 128 bytes.
 */
export const ANTI_ENTROPY_FETCH_MAX = 2048;

/** Timeout of an anti-entropy request. */
export const ANTI_ENTROPY_TIMEOUT_MS = 5000;

/** Bytes of records in one page of a transfer, plus one record. Storing a page of 140-byte records takes 1 ms. */
export const TRANSFER_PAGE_BYTES: number = 256 * 1024;

/** Transfer pages and lists that a node is building, or holding until a log sync: 16 × 256 KiB = 4 MiB. */
export const TRANSFER_ANSWERS_MAX = 16;

/**
 * A transfer's list ends once it has this many versions. Its last index slice adds at most 4096; a frame holds 8192.
 */
export const TRANSFER_LIST_VERSIONS = 4096;

/** Slices of the index in one page or list: 64 × 0.3 ms = 20 ms of work, spread over as many turns. */
export const TRANSFER_LIST_SLICES = 64;

/** Partitions that a node receives at once: one waits for its source's disk while another one's page is in flight. */
export const TRANSFER_FILLS_MAX = 4;

/** Default rate at which a node receives transfers: 128 pages a second, an eighth of a core. */
export const TRANSFER_BYTES_PER_SECOND: number = 32 * 1024 * 1024;

/** How often a node checks for partitions to receive or to hand over. */
export const TRANSFER_TICK_MS = 20;

/** Wait after a failure, or for newer versions that are in flight: a round trip plus the sync of a slow disk. */
export const TRANSFER_WAIT_MS = 100;

/** How often a node checks for versions in flight before it lists the partition again: 2 seconds in all. */
export const TRANSFER_POLLS_MAX = 20;

/** Partitions that a former replica hands over at once. */
export const HANDOVERS_MAX = 4;

/** Handed-over records in flight to a replica that lacks them: 64 × 1 MiB at worst. */
export const HANDOVER_REPAIRS_MAX = 64;

/** How often a former replica announces the partitions it still has, for nodes that were away or in another epoch. */
export const HOLDINGS_INTERVAL_MS = 500;

/** Scans that a node coordinates at once; one more is refused. Each holds 7 pages of 32 KiB at most: 1.4 MiB in all. */
export const SCANS_MAX = 6;

/** Pages that a replica makes at once, for its own scans and those of others: 32 × 32 KiB = 1 MiB. */
export const SCAN_PAGES_MAX = 32;

/**
 * A replica's page, or a reply, ends once it has this many bytes; its last key may add 64 KiB. Two pages of 450 short
 * keys are read and merged in 0.15 ms.
 */
export const SCAN_PAGE_BYTES: number = 16 * 1024;

/**
 * Keys that all scans of a node may visit per timer tick, which is a millisecond. With verifying, merging and encoding
 * that is a quarter of a core; a million keys take 4 s or more. `npm run bench -- scan` measures the impact.
 */
export const SCAN_KEYS_PER_TICK = 256;

/**
 * A slice ends once it has verified this many bytes, which takes 0.1 ms. Its last record may add 8 MiB by default, or 2
 * ms, as a read of it does.
 */
export const SCAN_SLICE_BYTES: number = 256 * 1024;

/** Index slices per page. With a rare prefix, the page is returned after about 36 ms even if it is empty. */
export const SCAN_PAGE_SLICES = 32;

/** Partitions covered by one scan reply, so that small partitions do not take a request each. */
export const SCAN_PARTITIONS_MAX = 64;

/** Approximate number of versions that one scan reply covers: as many as the index slices of one page hold. */
export const SCAN_REPLY_VERSIONS = 8192;

/** Timing of purges, which simulations speed up. The `…ShortMs` values apply while memory is low. */
export interface PurgePace {
  /** How often a node looks for partitions to purge. */
  readonly tickMs: number;
  /** A partition is purged at most this often, since each purge takes messages and a record. */
  readonly intervalMs: number;
  readonly intervalShortMs: number;
  /** A purge covers stamps of this age. By then nearly all writes are fully replicated, and their rounds have ended. */
  readonly ageMs: number;
  /**
   * A deleted or expired serial key that remembers operations stays until they are this old, so that retries and
   * `resolve` find them. The value for low memory is a client's default timeout.
   */
  readonly remembersMs: number;
  readonly remembersShortMs: number;
}
export const PURGE_PACE: PurgePace = {
  tickMs: 100,
  intervalMs: 2000,
  intervalShortMs: 500,
  ageMs: 1000,
  remembersMs: 30_000,
  remembersShortMs: 2000,
};
/** Keys surveyed for purging per tick, which one partition may exceed: 100 ns each with erasure, so 2 % of a core. */
export const PURGE_KEYS_PER_TICK = 16_384;
/**
 * Each tombstone or expiring value written raises the survey budget by this many keys. So purging keeps up with
 * any rate of writes, and at most a quarter of the keys wait for it.
 */
export const PURGE_KEYS_PER_PURGEABLE_WRITE = 4;
/** Partitions whose purge a node runs at once. */
export const PURGE_ROUNDS_MAX = 128;
/** Surveys in one purge. At full load a quarter of the buckets differ in each, by writes in flight. */
export const PURGE_ATTEMPTS_MAX = 10;

/** Backups that a node serves at once. Each keeps the segments of its snapshot from being compacted. */
export const SNAPSHOTS_MAX = 2;

/** A backup's snapshot is released after this long without a request. */
export const SNAPSHOT_IDLE_MS = 30_000;

/** Keys evicted in one step: 2 µs each, so about half a millisecond on the loop, and half a million a second. */
export const EVICTION_KEYS_PER_STEP_MAX = 256;
/** Index slots searched for candidates in one step: 2 ns each when nothing is found. */
export const EVICTION_SLOTS_PER_STEP = 16_384;
/**
 * The evictor's ceiling for live versions and index, as a fraction of max_memory; the rest is for garbage that
 * compaction has not reclaimed yet. It starts where a log that is 70 % live fits, and moves between these bounds.
 */
export const EVICTION_CEILING_START_FRACTION = 0.7;
export const EVICTION_CEILING_MIN_FRACTION = 0.25;
export const EVICTION_CEILING_MAX_FRACTION = 0.9;
/** The ceiling is lowered while more than the first fraction of max_memory is in use, and raised below the second. */
export const EVICTION_HIGH_USAGE_FRACTION = 0.92;
export const EVICTION_LOW_USAGE_FRACTION = 0.87;
/**
 * Decay time of the excess over the ceiling. It is long compared with a tombstone's replication delay, so that
 * each replica sees what the others evict. It is short compared with the time in which writes at full load (100 MB/s)
 * fill the gap between the ceiling and max_memory.
 */
export const EVICTION_TIME_CONSTANT_MS = 50;
/** The decay time when a limit is about to be reached. */
export const EVICTION_URGENT_TIME_CONSTANT_MS = 5;
/** Eviction is urgent while more than this fraction of max_memory is in use. */
export const EVICTION_URGENT_FRACTION = 0.95;
/** With eviction, new keys are refused only this far above max_entries: a sixteenth, and two steps' worth. */
export function entriesSlack(entriesMax: number): number {
  return Math.ceil(entriesMax / 16) + 2 * EVICTION_KEYS_PER_STEP_MAX;
}

/**
 * Index slots scanned for expired values per tick: 100 ns each at worst, 0.4 ms; a million keys take 6 s.
 */
export const EXPIRY_SLOTS_PER_TICK = 4096;
/** Expired values that a node deletes in one tick, ahead of their purge: 25,000 a second. */
export const EXPIRY_REMOVED_PER_TICK = 512;
/** An expired record above this size is worth deleting early, to free its memory. A smaller one waits for its purge. */
export const EXPIRED_LONG_BYTES = 256;

/** The scrub verifies all memory and files within this time, unless that exceeds its highest rate. */
export const SCRUB_CYCLE_MS = 20_000;

/** Bounds of the pause between two slices of the scrub; it is longer where there is little data. */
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

/** Concurrent write traces, and likewise spans of other nodes' traces, 200 bytes each: 10,000 a second for 100 ms. */
export const TRACES_MAX = 1024;

/**
 * An operation that takes longer is logged, unless `log.slow` says otherwise: ten times what a quorum of busy disks
 * takes.
 */
export const SLOW_OPERATION_MS = 100;

/** One operation in this many is sampled, unless `log.sample` says otherwise: 100 ns shared by 64 are negligible. */
export const SAMPLED_EVERY = 64;

/** Conflicts that a node remembers: 256 × (4 KiB of key + 2 × 256 bytes of value) = 1.2 MiB at most. */
export const CONFLICTS_KEPT = 256;
export const CONFLICT_VALUE_BYTES_MAX = 256;
/** Rate limit of the conflict log, for workloads where every write conflicts. The metric still counts all. */
export const CONFLICTS_PER_SECOND_MAX = 32;
/** Conflicts explain why a value is gone. They are dropped after a day, so that old values do not stay visible. */
export const CONFLICT_AGE_MS_MAX: number = 24 * 3_600_000;

/** Operations in one Paxos round. Building a full proposal takes 0.2 ms. */
export const SERIAL_BATCH_MAX = 1024;
/** Operations with an id in one round. A key remembers the ids of four such rounds at most. */
export const SERIAL_BATCH_IDS_MAX = 255;
/**
 * Operations that a serial key usually remembers (63 × 28 bytes = 1.7 KiB), and how many more for each waiting one.
 * `serial/memory.ts` explains the whole rule.
 */
export const SERIAL_REMEMBERED = 63;
export const SERIAL_REMEMBERED_PER_WAITING = 4;
/** A remembered operation is old after this long, or twice that at most. A key keeps only 8 old ones (224 B). */
export const SERIAL_REMEMBERED_MS = 30_000;
/**
 * For this long after a lost peer or a retry, keys remember as many operations as they can: five times the default
 * timeout of a client.
 */
export const SERIAL_RETRY_WINDOW_MS = 10_000;
/**
 * Extra remembered operations that all rounds of a node may carry between two sweeps (`SWEEP_INTERVAL_MS`): 34 MB/s.
 * That is enough for one key with hundreds of writers, which has a few hundred rounds a second.
 */
export const SERIAL_EXTRA_IDS_PER_SWEEP = 24_000;
/** Operations that wait for one key's rounds at a node: 32 rounds if all have an id; one more is refused. */
export const SERIAL_WAITING_MAX = 8192;
/** Idle operations, and drivers, that a node keeps for reuse: typically 1 KB each, and the largest buffer kept. */
export const SERIAL_POOLED_MAX = 4096;
export const SERIAL_POOLED_BYTES_MAX = 2048;
/**
 * Bytes of values in unanswered serial operations above which no further one begins. The coordinator and the forwarder
 * each have this limit, as reads have `READ_VALUES_BYTES_MAX`.
 */
export const SERIAL_VALUES_BYTES_MAX: number = 128 * 1024 * 1024;
/**
 * Forwarded serial operations that wait for this node to reach the sender's epoch; one more is refused. It is half of a
 * connection's limit on requests in flight, so they do not crowd out others. `SERIAL_VALUES_BYTES_MAX` applies too.
 */
export const SERIAL_AWAITING_EPOCH_MAX = 4096;
/**
 * Bytes of operations that wait for earlier ones of their session on the same key, each counted as 500 plus its key and
 * values. A hundred thousand short ones fit.
 */
export const ORDER_WAITING_BYTES_MAX: number = 64 * 1024 * 1024;
/** After a Prepare or a failed round, the operations on that key go to its preferred replica for this long. */
export const SERIAL_CONTENDED_MS = 1000;
/** Minimum wait for the other replicas once a majority has accepted an opening: a few syncs of a busy disk. */
export const SERIAL_OPENING_WAIT_MS = 8;
/** Bounds of a preempted proposer's randomized exponential backoff. A round takes about 1 ms. */
export const SERIAL_BACKOFF_MS_MIN = 2;
export const SERIAL_BACKOFF_MS_MAX = 100;
/**
 * A phase that is unanswered after this long begins again in a new ballot, if another replica can be asked. The timeout
 * then doubles up to the maximum, since disks may take seconds to sync.
 */
export const SERIAL_PHASE_MS = 500;
export const SERIAL_PHASE_MS_MAX = 16_000;
/** Lagging serial keys that are brought up to date per tick: each takes a round with a Prepare. */
export const SERIAL_SETTLE_KEYS_PER_TICK = 8;
/** Lagging serial keys that are tracked at once: usually 200 bytes each, and 4 MiB in all with names of 4 KiB. */
export const SERIAL_LAGGING_KEYS_MAX = 1024;
/**
 * A lagging replica starts a round after this long, times its rank in the preference list. By then a live proposer has
 * finished (`SERIAL_PHASE_MS`), and so has the round of a replica of earlier rank.
 */
export const SERIAL_LAGGING_AFTER_MS = 1000;

/**
 * A log file has at least `storage.segment_size` divided by this, 2 MiB by default, however little data there is. Each
 * new file costs a sync: at 70 MB/s a file of 512 KiB is full after 7 ms, which costs a fifth of the throughput.
 */
export const LOG_FILE_MIN_DIVISOR = 8;

/**
 * Limits of the change feed. Simulations lower them, so that pages end early, steps leave keys unread, and deletions
 * are purged soon.
 */
export interface WatchLimits {
  /** Log records scanned for one page of changed keys: each is verified, which takes 2 ms for all. */
  readonly walkRecords: number;
  /** Keys that one step reads. */
  readonly stepKeys: number;
  /** How long a node keeps tombstones while watchers follow its log. */
  readonly deletionsKeptMs: number;
}
export const WATCH_LIMITS: WatchLimits = { walkRecords: 32_768, stepKeys: 32_768, deletionsKeptMs: 60_000 };

/** A page of changed keys ends once this many bytes of log were scanned. */
export const LOG_WALK_BYTES: number = 8 * 1024 * 1024;
/** The page also ends at this many bytes of keys: about as many short keys as a watch step reads. */
export const LOG_PAGE_BYTES: number = 1024 * 1024;
/** Log cursors that a node caches at the ends of recent pages: 100 bytes each. */
export const LOG_CURSORS_KEPT = 64;
/** Timeout of a long poll for new log records. The requester has begun another watch step by then. */
export const LOG_LONG_POLL_MS = 2000;
/** After this long, a watch step proceeds with the logs of a majority: longer than a busy disk takes to sync. */
export const LOG_STRAGGLER_TIMEOUT_MS = 1000;
/** How long tombstones are kept for watchers while memory is low: still far longer than `WATCH_IDLE_MS`. */
export const DELETIONS_KEPT_LOW_MEMORY_MS = 5000;

/** Memory for the watch requests that wait at a node: 60,000 of them, or fewer with long prefixes. */
export const WATCHERS_BYTES_MAX: number = 64 * 1024 * 1024;
/**
 * How often waiting watchers are checked, and how often a step moves their positions while no key of theirs changes.
 */
export const WATCH_SWEEP_MS = 50;
export const WATCH_IDLE_MS = 1000;
/** A step reads no further keys once it has this many bytes. One wave of reads may overrun that, up to MAX. */
export const WATCH_STEP_BYTES: number = 4 * 1024 * 1024;
export const WATCH_STEP_BYTES_MAX: number = 32 * 1024 * 1024;
/** Size of a step's first wave of reads, and of its largest: 8 ms of work. */
export const WATCH_READS_FIRST = 16;
export const WATCH_READS_WAVE = 2048;
/** Once the replies of a step have this many bytes, the other watchers wait for the next one. */
export const WATCH_STEP_REPLY_BYTES: number = 32 * 1024 * 1024;
/**
 * The pause after a step: a minimum, plus some twenty times the cost of each watcher and each reply. So many watchers
 * get more changes per reply, and load a node no more than a few do.
 */
export const WATCH_PAUSE_MS = 1;
export const WATCH_PAUSE_MS_PER_WATCHER = 0.02;
export const WATCH_PAUSE_MS_PER_REPLY = 0.4;
