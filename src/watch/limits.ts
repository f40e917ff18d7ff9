/**
 * How often the change feed checks its waiting watchers. `WATCH_IDLE_MS` is how often their positions in the feed
 * advance while none of their keys changes.
 */
export const WATCH_SWEEP_MS = 50;
export const WATCH_IDLE_MS = 1000;

/**
 * How many keys the change feed reads concurrently at the start of a batch; more if the last batch had short values. Later
 * groups of reads grow up to `WATCH_CONCURRENT_READS_MAX`, which is 8 ms of work.
 */
export const WATCH_CONCURRENT_READS_INITIAL = 16;
export const WATCH_CONCURRENT_READS_INITIAL_SHORT = 128;
export const WATCH_SHORT_VERSION_BYTES = 4096;
export const WATCH_CONCURRENT_READS_MAX = 2048;
