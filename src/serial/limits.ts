/** The most operations with a deduplication id in one Paxos round. A key keeps the ids of at most four such rounds. */
export const OPERATION_IDS_PER_PAXOS_ROUND_MAX = 255;

/**
 * How many operation ids a serial key keeps beside the recent ones (63 × 28 bytes = 1.7 KiB), and how many recent ones it keeps for
 * each queued operation on an overloaded node. `serial/id-retention.ts` has the whole rule.
 */
export const SERIAL_REMEMBERED_IDS = 63;
export const DEDUPLICATION_IDS_PER_QUEUED_OPERATION = 4;

/**
 * The most idle objects kept in each of the pools of Paxos operations and round drivers: typically 1 KB each. A pooled
 * operation keeps a buffer of at most `POOLED_OPERATION_BUFFER_BYTES_MAX`.
 */
export const POOLED_PAXOS_OBJECTS_MAX = 4096;
export const POOLED_OPERATION_BUFFER_BYTES_MAX = 2048;

/** Bounds of a preempted proposer's randomized exponential backoff. A round takes about 1 ms. */
export const SERIAL_BACKOFF_MS_MIN = 2;
export const SERIAL_BACKOFF_MS_MAX = 100;

/**
 * A Paxos phase that is unanswered after this long begins again in a new ballot, if another replica can be asked. The
 * timeout then doubles up to the maximum, since disks may take seconds to sync.
 */
export const SERIAL_PHASE_TIMEOUT_MS = 500;
export const SERIAL_PHASE_TIMEOUT_MS_MAX = 16_000;
