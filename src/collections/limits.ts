/**
 * Target size of a page of a collection's B+tree; a larger node is split. Larger pages would make each write cost more
 * bytes.
 */
export const PAGE_BYTES = 1024;

/** Longest value stored inline in a B+tree page. A longer one gets its own page, so that it is written only once. */
export const PAGE_INLINE_VALUE_BYTES_MAX = 256;

/** A command removes at most this many expired keys or fields that it has not named. The proposer's own rounds do the rest. */
export const EXPIRED_PER_COMMAND_MAX = 512;
