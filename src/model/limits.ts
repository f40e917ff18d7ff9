import { maxFrameBytes, maxReplyFrameBytes, STORED_KEY_BYTES_MAX, VALUE_BYTES_HARD_MAX } from '@memdb/protocol';

/**
 * Every bound on what a peer or client can make this node hold, with its arithmetic. Limits of the wire itself are in
 * `protocol/src/limits.ts`; those that an operator sets are in the configuration.
 */

/** Bytes of log sent to a peer and not acknowledged: at 100 MB/s and 50 ms to a durable answer 5 MB are on the way. */
export const STREAM_WINDOW_BYTES: number = 8 * 1024 * 1024;

/** Bytes of log in one streamRun frame, one oversized record excepted: large enough to amortise, small enough to interleave. */
export const STREAM_RUN_BYTES_MAX: number = 256 * 1024;

/**
 * The longest frame that a peer may send: a run that ends with the longest record there is, 64.3 MiB; an epoch has 10 MB.
 * Whatever this node takes from clients: the peer may have read a higher limit, and a run that is not taken holds up all
 * that follows it.
 */
export const PEER_FRAME_BYTES_MAX: number =
  maxFrameBytes(STORED_KEY_BYTES_MAX, VALUE_BYTES_HARD_MAX) + STREAM_RUN_BYTES_MAX;

/**
 * Bytes waiting for one peer before its link is reset: two stream windows, each of which the longest frame may overrun (an epoch
 * may begin while they are on their way, and all are sent again), and 48 MiB beside them.
 */
export const PEER_RETAINED_BYTES_MAX: number = 64 * 1024 * 1024 + 2 * PEER_FRAME_BYTES_MAX;

/** The longest answer of a peer: to a quorumGet that was forwarded, with seven versions of 64 MiB. */
export const PEER_REPLY_BYTES_MAX: number = maxReplyFrameBytes(VALUE_BYTES_HARD_MAX);

/** streamRun frames sent and not acknowledged before small runs are held back to be merged. */
export const STREAM_FRAMES_EAGER = 4;

/** Refusals named in one streamAck: 20 bytes each, so 80 KiB. */
export const STREAM_REFUSALS_MAX = 4096;

/**
 * Refusals that wait for the log, of one peer: as many as a full window and one more run have records, of 28 bytes at least.
 * Never fewer: the same run would be refused over and over. 300,000 of 70 bytes are 21 MB.
 */
export const STREAM_REFUSALS_HELD_MAX: number = Math.ceil((STREAM_WINDOW_BYTES + STREAM_RUN_BYTES_MAX) / 28);

/** Output waiting for a client before its requests are no longer read: replies to a full pipeline of small requests. */
export const SESSION_OUTPUT_PAUSE_BYTES: number = 1024 * 1024;

/**
 * Output waiting for a client above which its reads are refused: one chunk of requests, read before the pause took
 * hold, may ask for thousands of large values.
 */
export const SESSION_OUTPUT_MAX_BYTES: number = 32 * 1024 * 1024;

/**
 * Results of one batch above which its other values are refused: 4096 values of 1000 bytes fit. One more value may follow, and
 * the reply stays below the longest one that there is (`maxReplyFrameBytes`): 4 MiB + a value + 4096 × 524 bytes of errors.
 */
export const BATCH_REPLY_BYTES_MAX: number = 4 * 1024 * 1024;

/** Results that wait for the last item of their batch, for all connections: those of 16 full batches. */
export const BATCH_RESULTS_BYTES_MAX: number = 64 * 1024 * 1024;

/** Requests whose keys are warmed together: their slots, records and values are 64 × 4 cache lines, half of a first-level cache. */
export const LOOKAHEAD_FRAMES_MAX = 64;
/** Fewer requests together than this overlap too little to pay. */
export const LOOKAHEAD_FRAMES_MIN = 4;
/** Below this many keys lookups do not miss: 20,000 records of 140 bytes are 3 MB. */
export const WARM_KEYS_MIN = 20_000;

/**
 * A connection that takes no output for this long while some is waiting, or sends no more of a frame that it began, is
 * closed: it may hold as much as the longest frame.
 */
export const SESSION_STALL_MS = 30_000;

/** How often a node whose frame is still arriving hears of it: before it asks whether this one is there (`link-watch.ts`). */
export const SLOW_FRAME_MS = 250;

/** How often connections are looked at. */
export const SESSION_SWEEP_MS = 500;

/**
 * A node that stops waits so long for its clients to close: each does once it has read that the node says goodbye, and has
 * its replies. Far more than a round trip, and short for an operator who waits for a restart.
 */
export const GOODBYE_WAIT_MS = 1000;

/** A connection that has not proved a key within this time is closed. */
export const HANDSHAKE_TIMEOUT_MS = 5_000;

/**
 * Connections that may be about to prove a key, however few clients are allowed: all members of the largest topology dial
 * a node that starts. Each costs about 10 KB.
 */
export const SESSIONS_UNPROVEN_MIN = 1024;

/** Replies held until their record is durable, in bytes, for all connections: 64 in flight × 1 MiB. */
export const HELD_REPLY_BYTES_MAX: number = 64 * 1024 * 1024;

/** How often deadlines and hedges are looked at. */
export const SWEEP_INTERVAL_MS = 20;

/** Quorum reads under way at once on a node: idle ones keep buffers of 4 KiB at most. */
export const READS_MAX = 65_536;

/**
 * Long values that quorum reads under way hold, in bytes, above which no other one begins: 128 of 1 MiB. Those that have
 * begun may get as much again from the other owners.
 */
export const READ_VALUES_BYTES_MAX: number = 128 * 1024 * 1024;

/** A quorum read that waits longer than this asks the remaining owners too. */
export const READ_HEDGE_MS = 60;

/** Answers to comparisons that wait for the log, for all peers: 64 × a list of 256 KiB = 16 MiB. */
export const AUDIT_ANSWERS_HELD_MAX = 64;

/** Quorum reads of counters under way at once. */
export const COUNTER_READS_MAX = 16_384;

/** Answers about counters that wait for the log, for all peers: 4096 × (36 bytes × three entries) = 450 KB as a rule. */
export const COUNTER_ANSWERS_HELD_MAX = 4096;

/**
 * Entries of one counter beyond which no node opens another: half of what may travel, so that nodes that open one at once
 * stay below that. A counter has one for each node, and for each time that its partition came back to one.
 */
export const COUNTER_ENTRIES_OPENED_MAX = 1024;

/** How often a comparison may be begun or gone on with, in milliseconds. */
export const AUDIT_TICK_MS = 100;

/** A cycle over all partitions takes at least this long: purging and the finding of bit rot wait for it. */
export const AUDIT_CYCLE_MS = 2000;

/**
 * Wait before a partition that differed is looked at again: writes on their way explain most differences, and they
 * arrive within milliseconds.
 */
export const AUDIT_RECHECK_MS = 250;

/** Partitions of one peer that are compared bucket by bucket at once. Others wait for the next cycle. */
export const AUDIT_FOCUS_MAX = 16;

/** Buckets listed for one partition before its table is compared again. */
export const AUDIT_BUCKETS_LISTED_MAX = 8;

/** Looks at a partition whose differing buckets are other ones each time (busy keys) before they are listed anyway. */
export const AUDIT_LOOKS_UNSTABLE = 4;

/** Looks at one partition in a row, each with a repair: 16 × 8 buckets list all 64 twice over. */
export const AUDIT_LOOKS_MAX = 20;

/** Tables asked of one peer in one tick: one may cost a walk over the partition, 120 µs at a million keys. */
export const AUDIT_TABLES_PER_TICK = 4;

/** Versions asked for in one auditFetch: answers are cut at 256 KiB, so that 2,000 records of 128 bytes fit into one. */
export const AUDIT_FETCH_MAX = 2048;

/** An answer that does not come within this time is given up. */
export const AUDIT_ANSWER_MS = 5000;

/** Records in one page of a partition that moves, one more excepted: a page is taken in in 1 ms at 140 bytes a record. */
export const TRANSFER_PAGE_BYTES: number = 256 * 1024;

/** Pages and lists that a node makes for others at once, or that wait for its disk: 16 × 256 KiB = 4 MiB. */
export const TRANSFER_ANSWERS_MAX = 16;

/** A list ends once it has so many versions: one more slice of the index has 4096 at most, and the wire 8192 in a list. */
export const TRANSFER_VERSIONS_REACHED = 4096;

/** Slices of the index in one page or list: 64 × 0.3 ms = 20 ms of work, spread over as many turns. */
export const TRANSFER_LIST_SLICES = 64;

/** Partitions that a node fills at once: one waits for its source's disk while another one's page is on its way. */
export const TRANSFER_FILLS_MAX = 4;

/** Bytes of records that a node takes in a second unless the cluster is set otherwise: 128 pages, an eighth of a core. */
export const TRANSFER_BYTES_PER_SECOND: number = 32 * 1024 * 1024;

/** How often a node looks at what it has to fill or to hand over. */
export const TRANSFER_TICK_MS = 20;

/** After a failure, and while newer versions are on their way: a round trip, and the sync of a disk that is slow. */
export const TRANSFER_WAIT_MS = 100;

/** Looks at versions that are on their way before they are listed again: 2 seconds. */
export const TRANSFER_LOOKS_MAX = 20;

/** Partitions that a former owner hands over at once. */
export const HANDOVERS_MAX = 4;

/** Records on their way to an owner that lacks them: 64 × 1 MiB at worst. */
export const HANDOVER_REPAIRS_MAX = 64;

/** How often a former owner tells what it still has: a node that was not connected, or in another epoch, hears it then. */
export const HOLDINGS_INTERVAL_MS = 500;

/** Scans that a node drives at once; one more is refused. Each holds 7 pages of 32 KiB at most: 1.4 MiB altogether. */
export const SCANS_MAX = 6;

/** Pages that a replica makes at once, for its own scans and those of others: 32 × 32 KiB = 1 MiB. */
export const SCAN_PAGES_MAX = 32;

/**
 * Keys and stamps in a replica's page, and keys in a reply, once reached: one more key (64 KiB at most) may follow. Two
 * pages of 450 short keys are read and merged in 0.15 ms.
 */
export const SCAN_PAGE_BYTES: number = 16 * 1024;

/**
 * Keys that all scans of a node look at in a tick of their timer, a millisecond. With verifying, merging and encoding
 * that is a quarter of a core; a million keys take 4 s or more. `npm run bench -- scan` shows what others feel of it.
 */
export const SCAN_KEYS_PER_TICK = 256;

/**
 * Bytes of records that are verified in one slice, once reached: 0.1 ms. Another record may follow, of 8 MiB at most by
 * default, which takes 2 ms as it does when it is read.
 */
export const SCAN_SLICE_BYTES: number = 256 * 1024;

/** Slices of the index in one page: with a rare prefix it ends empty rather than late, after about 36 ms. */
export const SCAN_PAGE_SLICES = 32;

/** Partitions in one reply: small ones are passed through many at a time. */
export const SCAN_PARTITIONS_MAX = 64;

/** Keys walked over in one tick to purge, one partition excepted: at 30 ns each half a millisecond. */
export const PURGE_KEYS_PER_TICK = 16_384;

/** A partition is purged at most this often: each purge is a record in the log. */
export const PURGE_INTERVAL_MS = 2000;

/** Expired values stay this long: clocks of coordinators may differ, and one that is behind still shows them. */
export const EXPIRED_PURGE_AFTER_MS = 60_000;
/** Backups that a node serves at once. Each keeps the segments of its snapshot from being compacted. */
export const SNAPSHOTS_MAX = 2;

/** A backup that asks for nothing for this long has gone away: what it kept is let go. */
export const SNAPSHOT_IDLE_MS = 30_000;

/** Keys evicted in one step: 2 µs each, so about half a millisecond on the loop, and half a million a second. */
export const EVICTION_KEYS_PER_STEP_MAX = 256;
/** Slots of the index that the clock's hand passes in one step: 2 ns each when nothing is found. */
export const EVICTION_SLOTS_PER_STEP = 16_384;
/**
 * What may be held, newest versions and index, as a part of max_memory: the rest is for what compaction has not taken
 * back yet. It starts where a log at 70 % use fits, and moves between these bounds.
 */
export const EVICTION_CEILING_START_PART = 0.7;
export const EVICTION_CEILING_MIN_PART = 0.25;
export const EVICTION_CEILING_MAX_PART = 0.9;
/** Above this part of max_memory in use the ceiling is lowered, below the other one it is raised. */
export const EVICTION_PRESSED_PART = 0.92;
export const EVICTION_EASY_PART = 0.87;
/**
 * A part of what is too much goes in so many milliseconds, the same part again in the next: long beside the time that a
 * tombstone takes to the other owners, so that each sees what the others evict; short beside the time in which a full
 * load of writes (100 MB/s) fills what lies between the ceiling and the bound.
 */
export const EVICTION_TIME_CONSTANT_MS = 50;
/** And when a bound is about to be reached. */
export const EVICTION_URGENT_TIME_CONSTANT_MS = 5;
/** Above this part of max_memory in use it is urgent. */
export const EVICTION_URGENT_PART = 0.95;
/** With eviction, new keys are refused only so many above max_entries: a sixteenth, and two steps' worth. */
export function entriesSlack(entriesMax: number): number {
  return Math.ceil(entriesMax / 16) + 2 * EVICTION_KEYS_PER_STEP_MAX;
}

/** Slots of the index looked at for expired values in one tick: 100 ns each at worst, 0.4 ms; a million keys take 6 s. */
export const EXPIRY_SLOTS_PER_TICK = 4096;

/** Everything in memory, and every file, is looked at within this time, unless there is too much for that. */
export const SCRUB_CYCLE_MS = 20_000;

/** Between two slices of the scrub: half a second where there is little to look at, never less than the second. */
export const SCRUB_TICK_MS_MAX = 500;
export const SCRUB_TICK_MS_MIN = 20;

/**
 * Bytes of memory verified in one slice: at 1 to 2 GB/s 256 KiB take 0.1 to 0.3 ms, so with a slice every 20 ms the scrub
 * takes at most 1.5 % of a core. 12 MB/s: a million keys in 20 s, 10 GB in a quarter of an hour.
 */
export const SCRUB_SLICE_BYTES_MAX: number = 256 * 1024;
export const SCRUB_SLICE_BYTES_MIN: number = 64 * 1024;

/** Bytes of a file read at once by the scrub: comparing them with memory takes 0.1 ms, opening and reading 0.2. */
export const SCRUB_FILE_PIECE_BYTES: number = 512 * 1024;

/** Members that gossip knows, those gone included: twice the largest topology. About 400 bytes each, so under 1 MiB. */
export const MEMBERS_MAX = 2048;

/**
 * Rumors told in one message: 64 × 130 bytes, so 8 KiB at most, and none at all while nothing changes. When a cut heals or
 * many nodes start together there are as many rumors as members.
 */
export const RUMORS_TOLD_MAX = 64;

/** Operations of the sample followed at once, and parts in those of others, 200 bytes each: 10,000 a second for 100 ms. */
export const TRACES_MAX = 1024;

/** An operation that takes longer is logged, unless `log.slow` says otherwise: ten times what a quorum of busy disks takes. */
export const SLOW_OPERATION_MS = 100;

/** One operation in so many is followed, unless `log.sample` says otherwise: 100 ns, shared by 64, are lost in the noise. */
export const FOLLOWED_EVERY = 64;

/**
 * Writes that lost to one made without knowing them, as a node remembers them: 256 × (4 KiB of key + 2 × 256 bytes of
 * value) = 1.2 MiB at most.
 */
export const CONFLICTS_KEPT = 256;
export const CONFLICT_VALUE_BYTES_MAX = 256;
/** Noted a second: where every write is one, copying them would cost more than they tell. All are counted. */
export const CONFLICTS_PER_SECOND_MAX = 32;
/** They show why a value is gone. After a day they are dropped, because the values are not to be shown for ever. */
export const CONFLICT_AGE_MS_MAX: number = 24 * 3_600_000;

/** Operations in one round on a key: with the id of an adopted plain version fewer than `SERIAL_REMEMBERED`. */
export const SERIAL_BATCH_MAX = 48;
/**
 * Operations of the last minute that a key remembers while nothing happens to the nodes, and for each one that waits: the ids
 * of those that wait are older than what is applied before them, and whoever has to send one again is overtaken by others that
 * come back quicker. 63 × 28 bytes are 1.7 KiB.
 */
export const SERIAL_REMEMBERED = 63;
export const SERIAL_REMEMBERED_PER_WAITING = 4;
/** Half a minute to a minute later only the last 8 are remembered (`SERIAL_OPERATIONS_MIN`): 224 bytes. */
export const SERIAL_REMEMBERED_MS = 30_000;
/**
 * For so long after a peer was lost, or a copy of an operation came that was sent before, more copies are expected, and each
 * key remembers all the operations that it can: five times what a client gives an operation unless it is told otherwise.
 */
export const SERIAL_COPIES_MS = 10_000;
/**
 * Operations beyond the usual ones that all rounds of a node carry for that between two sweeps (`SWEEP_INTERVAL_MS`):
 * 34 MB/s. One key with hundreds of writers has a few hundred rounds a second. Thousands of rounds, on many keys, would
 * write 28 KiB more each, be slow for it and be asked for again, and so remember as much for ever.
 */
export const SERIAL_COPIES_OPERATIONS_PER_SWEEP = 24_000;
/** Operations that wait for one key's rounds at a node: 20 rounds of a full batch; one more is refused. */
export const SERIAL_WAITING_MAX = 1024;
/**
 * Long values that serial operations under way hold at the node that drives them, in bytes, and others at one that passes them
 * on, above which no other one begins: as of reads (`READ_VALUES_BYTES_MAX`).
 */
export const SERIAL_VALUES_BYTES_MAX: number = 128 * 1024 * 1024;
/**
 * Serial operations that wait at a node for the epoch in which it owns their keys; one more is refused. Half of what one
 * connection may have under way, so that others are not refused for them. Of their values too there are no more than
 * `SERIAL_VALUES_BYTES_MAX`.
 */
export const SERIAL_EARLY_MAX = 4096;
/**
 * Operations that wait for earlier ones of their connections on the same keys, in bytes, 500 for each beside keys and values. Above
 * that one more is refused: a hundred thousand short ones fit.
 */
export const ORDER_WAITING_BYTES_MAX: number = 64 * 1024 * 1024;
/** Keys whose promise this node keeps for its next round: about 150 bytes each, so 10 MB. */
export const SERIAL_KEPT_PROMISES_MAX = 65_536;
/** A round that was outbid waits a random part of this, doubled each time up to the second one: a round takes about 1 ms. */
export const SERIAL_BACKOFF_MS_MIN = 2;
export const SERIAL_BACKOFF_MS_MAX = 100;
/**
 * A phase of a round that is not answered after this long begins again, in another ballot, if another owner can be asked; the
 * next ones are given twice the time, up to the second one: disks may take seconds to sync.
 */
export const SERIAL_PHASE_MS = 500;
export const SERIAL_PHASE_MS_MAX = 16_000;
/** Slots of the index passed in one tick in search of keys to settle: 30 ns each, so 0.1 ms. */
export const SERIAL_SETTLE_SLOTS_PER_TICK = 4096;
/** Between two walks through all keys. An expired value is not answered meanwhile: who reads it settles it. */
export const SERIAL_SETTLE_REST_MS = 1000;
/** Keys settled in one tick: each is a round. */
export const SERIAL_SETTLE_KEYS_PER_TICK = 8;
/** Serial keys noted at once whose copies a promise keeps out: with names of 4 KiB 4 MiB, as a rule 200 bytes each. */
export const SERIAL_LAGGING_KEYS_MAX = 1024;
/**
 * An owner that lags has a round started after this long, times its place in the preference list: a proposer that lives has
 * ended by then (`SERIAL_PHASE_MS`), and so has the round of an owner in front.
 */
export const SERIAL_LAGGING_AFTER_MS = 1000;
/**
 * A state that is older than this, and twice this at most, is settled: retries of its operations have ended, and its proposer
 * with them. Deletions forget their operations then (docs/serial.md).
 */
export const SERIAL_SETTLE_AFTER_MS = 30_000;

/**
 * Files of the log have at least this part of `storage.segment_size`, 2 MiB by default, however little data there is. Each
 * change of files is one more sync: at 70 MB/s one of 512 KiB is full after 7 ms, and a fifth of the writes is lost to that.
 */
export const LOG_FILE_SHARE = 8;

/** Bounds of the change feed that simulations lower, so that pages end early, steps leave keys unread, and deletions go soon. */
export interface WatchLimits {
  /** Records that a node looks at for one page of names: each is verified, which takes 2 ms for all. */
  readonly walkRecords: number;
  /** Keys that one step reads. */
  readonly stepKeys: number;
  /** How long a node keeps deletions while its log is followed. */
  readonly deletionsKeptMs: number;
}
export const WATCH_LIMITS: WatchLimits = { walkRecords: 32_768, stepKeys: 32_768, deletionsKeptMs: 60_000 };

/** Bytes of the records that a node looks at for one page of names, once reached. */
export const LOG_WALK_BYTES: number = 8 * 1024 * 1024;
/** Names in such a page, in bytes, once reached: as many short ones as a step reads. */
export const LOG_PAGE_BYTES: number = 1024 * 1024;
/** Places in its log at which a node expects the next pages to begin: 100 bytes each. */
export const LOG_CURSORS_KEPT = 64;
/** A node that waits for news of a log is answered after this long in any case: it has begun another step by then. */
export const LOG_WAIT_MS = 2000;
/** A step goes on without a log that has not answered by then, where most have: longer than a busy disk takes to sync. */
export const LOG_PATIENCE_MS = 1000;
/** How long deletions are kept where memory is short: still far longer than `WATCH_IDLE_MS`. */
export const DELETIONS_KEPT_SHORT_MS = 5000;

/** Requests for changes that wait at a node, in bytes: 60,000 of them, or fewer with long prefixes. */
export const WATCHERS_BYTES_MAX: number = 64 * 1024 * 1024;
/** How often they are looked at, and how often a step moves their positions while none of their keys changes. */
export const WATCH_SWEEP_MS = 50;
export const WATCH_IDLE_MS = 1000;
/** A step reads no further keys once it has so many bytes. One wave of reads may overrun that, up to the second bound. */
export const WATCH_STEP_BYTES: number = 4 * 1024 * 1024;
export const WATCH_STEP_BYTES_MAX: number = 32 * 1024 * 1024;
/** Reads that a step begins with, and the most that it has under way: 8 ms of work. */
export const WATCH_READS_FIRST = 16;
export const WATCH_READS_WAVE = 2048;
/** Once the replies of a step have so many bytes, the other watchers wait for the next one. */
export const WATCH_STEP_REPLY_BYTES: number = 32 * 1024 * 1024;
/**
 * The pause behind a step: at least, and more for each watcher and each reply. It is some twenty times what those cost. So many
 * watchers get more changes in each reply, and take no more of a node than a few do.
 */
export const WATCH_PAUSE_MS = 1;
export const WATCH_PAUSE_MS_PER_WATCHER = 0.02;
export const WATCH_PAUSE_MS_PER_REPLY = 0.4;
