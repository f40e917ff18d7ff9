import type { LimitReport } from '@memdb/protocol';

/** In the order of their numbers in metrics. */
export const LIMIT_STATES: readonly LimitReport['state'][] = ['ok', 'near', 'reached'];

/** A limit becomes `near` when this fraction of it is used, and stays so until usage falls below the second. */
export const NEAR_LIMIT_WARNING_FRACTION = 0.8;
export const WARNING_CLEARED_FRACTION = 0.75;

export function isNearLimit(share: number, wasNear: boolean): boolean {
  return share >= (wasNear ? WARNING_CLEARED_FRACTION : NEAR_LIMIT_WARNING_FRACTION);
}
