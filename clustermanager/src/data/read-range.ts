import type { RangeOptions, RangeRow } from '@memdb/client';
import { RANGE_PAGE_BYTES, RANGE_ROWS_MAX } from '@memdb/protocol';
import type { Principal } from '../auth/tokens.js';
import { CALL_TIMEOUT_MS_MAX, KEY_LISTING_TIME_MS_MAX } from '../limits.js';
import type { Exchange } from '../platform/exchange.js';
import { badRequest } from '../requests/problem.js';
import { type DataContext, getDataClient } from './data-context.js';

export interface RangeCaller {
  readonly principal: Principal;
  readonly exchange: Exchange | undefined;
  /** What is left of its deadline, if it has one. */
  readonly leftMs?: number | undefined;
}

/** Reads one page of a range. It waits for the first row while an index is built, and is empty only if that takes very long. */
export async function readRange(
  context: DataContext,
  { principal, exchange, leftMs = Number.POSITIVE_INFINITY }: RangeCaller,
  { limit = RANGE_ROWS_MAX, ...options }: RangeOptions,
): Promise<{ readonly rows: readonly RangeRow<Uint8Array>[]; readonly cursor: string | undefined }> {
  const { world, budget } = context;
  if (limit > RANGE_ROWS_MAX)
    throw badRequest(`limit: a page has up to ${RANGE_ROWS_MAX} rows, not ${limit}. Pass its cursor to get more.`);
  const range = (await getDataClient(context, principal)).rangeBytes({ ...options, limit });
  const rows: RangeRow<Uint8Array>[] = [];
  const beganAtMs = world.monotonicMs();
  const hasTime = (): boolean =>
    world.monotonicMs() - beganAtMs <
    Math.min(leftMs / 2, rows.length === 0 ? CALL_TIMEOUT_MS_MAX : KEY_LISTING_TIME_MS_MAX);
  let bytes = 0;
  do {
    const page = await range.nextPage();
    if (page === undefined) break;
    rows.push(...page.rows);
    for (const { key, value } of page.rows) bytes += key.length + (value?.length ?? 0);
  } while (bytes < RANGE_PAGE_BYTES && hasTime());
  budget.reserve(exchange, bytes);
  return { rows, cursor: range.cursor };
}
