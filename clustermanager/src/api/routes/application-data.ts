import type { z } from '@hono/zod-openapi';
import type { RangeRow } from '@memdb/client';
import { clusterLocks, inParallel } from '@memdb/client/tools';
import { byteText, textBytes } from '@memdb/protocol';
import { CounterSearches } from '../../cluster/counter-searches.js';
import { dataLink, type ManagerContext } from '../../context.js';
import { KEY_LISTING_TIME_MS_MAX } from '../../limits.js';
import {
  counterListQuery,
  counterListSchema,
  lockListQuery,
  lockListSchema,
  treeLevelSchema,
  treeQuery,
} from '../../requests/application-data-schemas.js';
import { applicationParameter } from '../../requests/application-schemas.js';
import type { Api } from '../environment.js';
import { type AskedPlace, prefixOf, showName } from '../key-place.js';
import { responses, route } from '../route-parts.js';
import { REPORT_TIMEOUT } from './inspection.js';
import { describeNames } from './key-browser.js';

type TreeLevel = z.infer<typeof treeLevelSchema>;

const ROWS_PER_PAGE = 100;
const READS_IN_FLIGHT = 16;
/** The size of a string costs a read of its value. After this time, the further keys of a level go without. */
const SIZES_MS_MAX = 400;

const treeRoute = route({
  method: 'get',
  path: '/applications/{name}/tree',
  operationId: 'readTreeLevel',
  summary: 'The folders and keys below a prefix in one of its stores, in order. The first request builds an index',
  request: { params: applicationParameter, query: treeQuery },
  responses: responses(treeLevelSchema, 'up to a hundred rows'),
});

const countersRoute = route({
  method: 'get',
  path: '/applications/{name}/counters',
  operationId: 'listApplicationCounters',
  summary: 'Its counters with their values; ask again while it is searching',
  request: { params: applicationParameter, query: counterListQuery },
  responses: responses(counterListSchema, 'the first hundred by name'),
});

const locksRoute = route({
  method: 'get',
  path: '/applications/{name}/locks',
  operationId: 'listApplicationLocks',
  summary: 'Its held locks, with their holders and waiters',
  request: { params: applicationParameter, query: lockListQuery },
  responses: responses(lockListSchema, 'the first hundred by name'),
});

/** Registers the routes that list the keys, counters and locks of an application. */
export function registerApplicationData(api: Api, context: ManagerContext): void {
  const searches = new CounterSearches(context.world);
  api.openapi(treeRoute, async (request) => {
    const query = request.req.valid('query');
    const place = prefixOf(context, { ...query, application: request.req.valid('param').name });
    return request.json(await readLevel(context, place, query), 200);
  });
  api.openapi(countersRoute, async (request) => {
    const query = request.req.valid('query');
    const place = prefixOf(context, { ...query, application: request.req.valid('param').name });
    const client = dataLink(context).open;
    const { names, ...search } = await searches.find(client, byteText(place.name), query.fresh === 'true');
    const counters = await inParallel(names.slice(0, ROWS_PER_PAGE), READS_IN_FLIGHT, async (text) => {
      const name = textBytes(text);
      const parts = await client.counter(name).parts({ consistency: 'quorum' });
      const value = `${parts.reduce((sum, part) => sum + part.value, 0n)}`;
      const expiresAt = parts.at(-1)?.expiresAt?.toISOString() ?? null;
      return parts.length === 0 ? [] : [{ ...showName(place, name), value, expiresAt }];
    });
    return request.json({ counters: counters.flat(), hasMore: search.found > ROWS_PER_PAGE, ...search }, 200);
  });
  api.openapi(locksRoute, async (request) => {
    const place = prefixOf(context, { ...request.req.valid('query'), application: request.req.valid('param').name });
    const report = await clusterLocks(context.link.open, place.name, REPORT_TIMEOUT);
    const locks = report.locks.map(({ name, ...line }) => ({ ...showName(place, name), ...line }));
    return request.json({ ...report, locks }, 200);
  });
}

async function readLevel(
  context: ManagerContext,
  place: AskedPlace,
  { delimiter = ':', reverse, cursor }: z.infer<typeof treeQuery>,
): Promise<TreeLevel> {
  const options = { prefix: place.name, delimiter, cursor, reverse: reverse === 'true', values: false };
  const range = dataLink(context)
    .open.database(place.database)
    .rangeBytes({ ...options, limit: ROWS_PER_PAGE });
  const endAtMs = context.world.monotonicMs() + KEY_LISTING_TIME_MS_MAX;
  const rows: RangeRow<Uint8Array>[] = [];
  let isBuilding = false;
  do {
    const page = await range.nextPage();
    if (page === undefined) break;
    rows.push(...page.rows);
    isBuilding = page.isBuilding;
  } while (context.world.monotonicMs() < endAtMs);
  return { rows: await describeRows(context, place, rows), isBuilding, cursor: range.cursor ?? null };
}

async function describeRows(
  context: ManagerContext,
  place: AskedPlace,
  rows: readonly RangeRow<Uint8Array>[],
): Promise<TreeLevel['rows']> {
  const endAtMs = context.world.monotonicMs() + SIZES_MS_MAX;
  const described = await inParallel(rows, READS_IN_FLIGHT, async ({ key, isFolder, collection = 'string' }) =>
    isFolder || context.world.monotonicMs() >= endAtMs
      ? [{ ...showName(place, key), type: isFolder ? 'folder' : collection }]
      : describeNames(context, place, [key]),
  );
  return described.flat();
}
