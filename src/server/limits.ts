/**
 * Once this much output is queued for a client, its reads are refused. Pausing its input is not enough, since requests
 * already received may ask for thousands of large values.
 */
export const SESSION_OUTPUT_MAX_BYTES: number = 32 * 1024 * 1024;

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
 * How often to send a keep-alive to a peer while a large frame from it is still arriving. The peer would otherwise soon take
 * this node for silent (`silence.ts`).
 */
export const SLOW_FRAME_KEEPALIVE_MS = 20;

/** How often connections are checked for timeouts and stalls. */
export const SESSION_SWEEP_MS = 500;

/** A connection that has not authenticated within this time is closed. */
export const HANDSHAKE_TIMEOUT_MS = 5_000;

/**
 * Memory limit for operations queued behind an earlier operation of their connection on the same key. Each counts as
 * 500 bytes plus its key and values, so a hundred thousand short ones fit.
 */
export const PER_KEY_ORDERING_QUEUE_BYTES_MAX: number = 64 * 1024 * 1024;
