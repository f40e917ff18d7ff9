import type { RangeOptions, RangeRow } from '@memdb/client';
import { cursorOfWholeNames } from '@memdb/client/tools';
import { keyPrefixOf, RANGE_PAGE_BYTES, RANGE_ROWS_MAX } from '@memdb/protocol';
import { newestApplications } from '../cluster/applications.js';
import { CALL_TIMEOUT_MS_MAX, KEY_LISTING_TIME_MS_MAX } from '../limits.js';
import type { Exchange } from '../platform/exchange.js';
import { badRequest } from '../requests/problem.js';
import type { DataContext } from './data-context.js';
import { getDataKeys, type KeysCaller } from './data-keys.js';

/** A page takes the nodes' next one while it has less than the first size, and only if it then stays within the second. */
const [JOINED_BYTES_MIN, JOINED_BYTES_MAX] = [RANGE_PAGE_BYTES / 2, 1.5 * RANGE_PAGE_BYTES];

export interface RangeCaller extends KeysCaller {
  readonly exchange: Exchange | undefined;
  /** What is left of its deadline, if it has one. */
  readonly leftMs?: number | undefined;
}

/** Reads one page of a range. It waits for the first row while an index is built, and is empty only if that takes very long. */
export async function readRange(
  context: DataContext,
  { principal, space, exchange, leftMs = Number.POSITIVE_INFINITY }: RangeCaller,
  { limit = RANGE_ROWS_MAX, ...options }: RangeOptions,
): Promise<{ readonly rows: readonly RangeRow<Uint8Array>[]; readonly cursor: string | undefined }> {
  const { world, budget } = context;
  if (limit > RANGE_ROWS_MAX)
    throw badRequest(`limit: a page has up to ${RANGE_ROWS_MAX} rows, not ${limit}. Pass its cursor to get more.`);
  const range = (await getDataKeys(context, { principal, space })).rangeBytes({
    ...options,
    cursor: space === undefined ? cursorOf(context, options) : options.cursor,
    limit,
    snapshot: false,
  });
  const rows: RangeRow<Uint8Array>[] = [];
  const beganAtMs = world.monotonicMs();
  const hasTime = (): boolean =>
    world.monotonicMs() - beganAtMs <
    Math.min(leftMs / 2, rows.length === 0 ? CALL_TIMEOUT_MS_MAX : KEY_LISTING_TIME_MS_MAX);
  let [bytes, cursor] = [0, range.cursor];
  do {
    const page = await range.nextPage();
    if (page === undefined) break;
    const pageBytes = page.rows.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    if (bytes !== 0 && bytes + pageBytes > JOINED_BYTES_MAX) break;
    rows.push(...page.rows);
    bytes += pageBytes;
    ({ cursor } = range);
    // The rows of a space come from one moment.
  } while (bytes < (space === undefined ? JOINED_BYTES_MIN : 1) && hasTime());
  budget.reserve(exchange, bytes);
  return { rows, cursor };
}

/** An application's own client leaves the application's prefix out of its cursors, while a request to the manager spells it. */
function cursorOf({ watcher }: DataContext, options: RangeOptions): RangeOptions['cursor'] {
  if (!options.cursor) return options.cursor;
  const [owner] = Buffer.from(options.prefix ?? '')
    .toString('latin1')
    .split(':', 1);
  const application = newestApplications(watcher.nodes)?.all.find(({ name }) => name === owner);
  return application === undefined ? options.cursor : cursorOfWholeNames(options, keyPrefixOf(application.name));
}
