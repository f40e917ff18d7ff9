import { countIndexRows, describeSpace, readIndexPage } from '@memdb/client/tools';
import { showKey, showValue } from '../../cluster/shown-value.js';
import { dataLink, type ManagerContext } from '../../context.js';
import { indexListSchema, indexQuerySchema, indexRowsSchema } from '../../requests/index-schemas.js';
import { spaceQuery } from '../../requests/key-browser-schemas.js';
import { keyParameter } from '../../requests/schemas.js';
import type { Api } from '../environment.js';
import { placeOf } from '../key-place.js';
import { jsonBody, responses, route } from '../route-parts.js';

const ROWS_PER_PAGE = 50;
const SHOWN_ROW_BYTES_MAX = 4096;

const listRoute = route({
  method: 'get',
  path: '/spaces/{key}/indexes',
  operationId: 'listIndexesOfSpace',
  summary: 'The indexes of a space, with their size and the progress of their builds',
  request: { params: keyParameter, query: spaceQuery },
  responses: responses(indexListSchema, 'none if the space is absent'),
});

const queryRoute = route({
  method: 'post',
  path: '/spaces/{key}/query',
  operationId: 'queryIndexOfSpace',
  summary:
    'A page of rows in the order of an index. It builds none, and fails with index-building unless that is complete',
  request: { params: keyParameter, query: spaceQuery, body: jsonBody(indexQuerySchema) },
  responses: responses(indexRowsSchema, 'up to fifty rows, with up to 4 KiB of each'),
});

export function registerIndexes(api: Api, context: ManagerContext): void {
  api.openapi(listRoute, async (request) => {
    const { name } = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    return request.json({ indexes: (await describeSpace(dataLink(context).open, name))?.indexes ?? [] }, 200);
  });
  api.openapi(queryRoute, async (request) => {
    const { name } = placeOf(context, request.req.valid('param'), request.req.valid('query'));
    const { reverse, cursor, ...query } = request.req.valid('json');
    const client = dataLink(context).open;
    const [page, count] = await Promise.all([
      readIndexPage(client, name, query, { limit: ROWS_PER_PAGE, reverse, cursor }),
      countIndexRows(client, name, query),
    ]);
    const rows = page.rows.map(({ key, value }) => ({
      ...showKey(key),
      ...showValue(value, value.length, SHOWN_ROW_BYTES_MAX),
    }));
    return request.json({ rows, count, cursor: page.cursor ?? null }, 200);
  });
}
