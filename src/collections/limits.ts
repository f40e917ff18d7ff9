/**
 * Target size of a page of a collection's B+tree; a larger node is split. Larger pages would make each write cost more
 * bytes.
 */
export const PAGE_BYTES = 1024;

/** Longest value stored inline in a B+tree page. A longer one gets its own page, so that it is written only once. */
export const PAGE_INLINE_VALUE_BYTES_MAX = 256;
