import type { LimitReport } from '@memdb/protocol';

/** In the order of their numbers in metrics. */
export const LIMIT_STATES: readonly LimitReport['state'][] = ['ok', 'near', 'reached'];

/** A limit becomes `near` when this fraction of it is used, and stays so until usage falls below the second. */
export const NEAR_LIMIT_WARNING_FRACTION = 0.8;
export const WARNING_CLEARED_FRACTION = 0.75;

export function isNearLimit(share: number, wasNear: boolean): boolean {
  return share >= (wasNear ? WARNING_CLEARED_FRACTION : NEAR_LIMIT_WARNING_FRACTION);
}

/** The limits of a node that its data fills, as messages name them. */
export const LIMIT_NAMES: Readonly<Record<string, string>> = {
  max_memory: 'storage.max_memory',
  max_entries: 'storage.max_entries',
  log: 'the most that one node can hold',
  disk: 'the size of its disk',
  container: 'the memory of its container',
  machine: 'the memory that its machine leaves it',
};

/** The share of a limit in bytes that may be filled. The rest is for compaction, and for the writes of clients. */
export const FILLED_SHARE_MAX = 0.9;
