/** What an operator may plan to store in a node's `storage.max_memory` (docs/reference/sizing.md#memory). */

/** Compaction stays affordable up to this share of live data. */
const DATA_SHARE: number = 4 / 5;
/** The limits of applications leave out journals, the dead records of buckets, and the indexes of ranges. */
const APPLICATIONS_SHARE: number = 2 / 3;
/** The log has a fixed number of segments, and the compacted ones of a full node are not full. */
const PLANNED_BYTES_MAX: number = 12 * 2 ** 30;

/** The live records and indexes that fit. */
export function dataBytesWithin(maxMemoryBytes: number): number {
  return Math.round(DATA_SHARE * Math.min(maxMemoryBytes, PLANNED_BYTES_MAX));
}

/** What the limits of the applications may add up to. */
export function applicationBytesWithin(maxMemoryBytes: number): number {
  return Math.round(APPLICATIONS_SHARE * Math.min(maxMemoryBytes, PLANNED_BYTES_MAX));
}
