import type { z } from '@hono/zod-openapi';
import type { RangeRow } from '@memdb/client';
import { clusterLocks, inParallel } from '@memdb/client/tools';
import { byteText, textBytes } from '@memdb/protocol';
import { CounterSearches } from '../../cluster/counter-searches.js';
import { countFolders } from '../../cluster/folder-counts.js';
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
import { describeNames, keysOf } from './key-browser.js';

type TreeLevel = z.infer<typeof treeLevelSchema>;
type CounterList = z.infer<typeof counterListSchema>;
type LockList = z.infer<typeof lockListSchema>;

const ROWS_PER_PAGE = 100;
const READS_IN_FLIGHT = 16;
/** The size of a string costs a read of its value. After this time, the further keys of a level go without. */
const SIZES_MS_MAX = 400;

const LISTINGS = {
  tree: {
    summary: 'The folders and keys below a prefix in one store, in order. The first request builds an index',
    query: treeQuery,
    responses: responses(treeLevelSchema, 'up to a hundred rows'),
  },
  counters: {
    summary: 'Counters with their values; ask again while it is searching',
    query: counterListQuery,
    responses: responses(counterListSchema, 'the first hundred by name'),
  },
  locks: {
    summary: 'Held locks, with their holders and waiters',
    query: lockListQuery,
    responses: responses(lockListSchema, 'the first hundred by name'),
  },
};

/** Registers the routes that list the keys, counters and locks of an application, and those of the whole cluster. */
export function registerApplicationData(api: Api, context: ManagerContext): void {
  const register = <Name extends keyof typeof LISTINGS>(
    name: Name,
    [ofApplication, ofCluster]: readonly [string, string],
    list: (place: AskedPlace, query: z.infer<(typeof LISTINGS)[Name]['query']>) => Promise<object>,
  ): void => {
    const { query, ...common } = LISTINGS[name as 'locks'];
    const scopes = [
      {
        path: `/applications/{name}/${name}`,
        operationId: ofApplication,
        request: { params: applicationParameter, query },
      },
      { path: `/${name}`, operationId: ofCluster, request: { query } },
    ];
    for (const scope of scopes)
      api.openapi(route({ method: 'get', ...common, ...scope }), async (request) => {
        const asked = request.req.valid('query');
        const place = prefixOf(context, { ...asked, application: request.req.param('name') });
        return request.json(await list(place, asked as never), 200) as never;
      });
  };
  const searches = new CounterSearches(context.world);
  register('tree', ['readTreeLevel', 'readClusterTreeLevel'], (place, query) => readLevel(context, place, query));
  register('counters', ['listApplicationCounters', 'listCounters'], async (place, { fresh }): Promise<CounterList> => {
    const client = dataLink(context).open;
    const { names, ...search } = await searches.find(client, byteText(place.name), fresh === 'true');
    const counters = await inParallel(names.slice(0, ROWS_PER_PAGE), READS_IN_FLIGHT, async (text) => {
      const name = textBytes(text);
      const parts = await client.counter(name).parts({ consistency: 'quorum' });
      const value = `${parts.reduce((sum, part) => sum + part.value, 0n)}`;
      const expiresAt = parts.at(-1)?.expiresAt?.toISOString() ?? null;
      return parts.length === 0 ? [] : [{ ...showName(place, name), value, expiresAt }];
    });
    return { counters: counters.flat(), hasMore: search.found > ROWS_PER_PAGE, ...search };
  });
  register('locks', ['listApplicationLocks', 'listLocks'], async (place): Promise<LockList> => {
    const report = await clusterLocks(context.link.open, place.name, REPORT_TIMEOUT);
    const locks = report.locks.map(({ name, ...line }) => ({
      ...showName(place, name),
      kind: kindOfLock(name, line.holder.value),
      ...line,
    }));
    return { ...report, locks };
  });
}

/** `value` is what its holder publishes. The claim of a period has the time at which that began. */
function kindOfLock(name: Uint8Array, value: string | undefined): LockList['locks'][number]['kind'] {
  if (value === undefined) return 'lock';
  return byteText(name).endsWith(':period') && /^\d+$/.test(value) ? 'period' : 'election';
}

async function readLevel(
  context: ManagerContext,
  place: AskedPlace,
  { delimiter = ':', reverse, counts, cursor }: z.infer<typeof treeQuery>,
): Promise<TreeLevel> {
  const options = { prefix: place.name, delimiter, cursor, reverse: reverse === 'true', values: false };
  const store = keysOf(context, place);
  const range = store.rangeBytes({ ...options, limit: ROWS_PER_PAGE });
  const endAtMs = context.world.monotonicMs() + KEY_LISTING_TIME_MS_MAX;
  const rows: RangeRow<Uint8Array>[] = [];
  let isBuilding = false;
  do {
    const page = await range.nextPage();
    if (page === undefined) break;
    rows.push(...page.rows);
    isBuilding = page.isBuilding;
  } while (context.world.monotonicMs() < endAtMs);
  const folders = counts === 'true' ? rows.filter(({ isFolder }) => isFolder).map(({ key }) => byteText(key)) : [];
  const [described, counted] = await Promise.all([
    describeRows(context, place, rows),
    countFolders(store, place.name, folders, context.world),
  ]);
  const withCounts = rows.flatMap(({ key }, at) =>
    (described[at] ?? []).map((row) => ({ ...row, ...counted.get(byteText(key)) })),
  );
  return { rows: withCounts, isBuilding, cursor: range.cursor ?? null };
}

/** A key that has gone meanwhile gets no row. */
function describeRows(
  context: ManagerContext,
  place: AskedPlace,
  rows: readonly RangeRow<Uint8Array>[],
): Promise<TreeLevel['rows'][]> {
  const endAtMs = context.world.monotonicMs() + SIZES_MS_MAX;
  return inParallel(rows, READS_IN_FLIGHT, async ({ key, isFolder, collection = 'string' }) =>
    isFolder || context.world.monotonicMs() >= endAtMs
      ? [{ ...showName(place, key), type: isFolder ? 'folder' : collection }]
      : describeNames(context, place, [key]),
  );
}
