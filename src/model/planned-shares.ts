/** What an operator may plan to store in a node's `storage.max_memory` (docs/reference/memory.md#sizing). */

/** Compaction stays affordable up to this share of live data. */
const DATA_SHARE: number = 4 / 5;
/** The limits of applications leave out journals, the dead records of buckets, and the indexes of ranges. */
const APPLICATIONS_SHARE: number = 2 / 3;
/** What a byte of such a limit is planned to take at a node. */
export const DATA_PER_LIMIT_BYTE: number = DATA_SHARE / APPLICATIONS_SHARE;
/** The log has a fixed number of segments, and the compacted ones of a full node are not full. */
export const PLANNED_BYTES_MAX: number = 12 * 2 ** 30;

/** The live records and indexes that fit. */
export function dataBytesWithin(maxMemoryBytes: number): number {
  return Math.round(DATA_SHARE * Math.min(maxMemoryBytes, PLANNED_BYTES_MAX));
}

/** The `storage.max_memory` for this much data, in whichever store. */
export function maxMemoryFor(bytes: number): number {
  return Math.ceil(bytes / APPLICATIONS_SHARE);
}

/** What the limits of the applications may add up to. */
export function applicationBytesWithin(maxMemoryBytes: number): number {
  return Math.round(APPLICATIONS_SHARE * Math.min(maxMemoryBytes, PLANNED_BYTES_MAX));
}

/**
 * What the atomic databases that evict may hold beside `otherBytes`: half of the rest, or what the plan leaves if that is more. A node
 * that evicts by itself keeps more room for compaction.
 */
export function cacheBytesWithin(maxMemoryBytes: number, otherBytes: number, nodeEvicts: boolean): number {
  const planned = nodeEvicts ? 0 : (dataBytesWithin(maxMemoryBytes) - otherBytes) / DATA_PER_LIMIT_BYTE;
  return Math.max(0, (maxMemoryBytes - otherBytes) / 2, planned);
}
