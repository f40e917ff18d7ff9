/**
 * Size limit of one page of records in a partition transfer, which the last record may exceed. Storing a page of
 * 140-byte records takes 1 ms.
 */
export const TRANSFER_PAGE_BYTES: number = 256 * 1024;

/**
 * How long a partition transfer pauses after a failure, or to let newer versions in flight arrive: a round trip plus
 * the sync of a slow disk.
 */
export const TRANSFER_WAIT_MS = 100;
