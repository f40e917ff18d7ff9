import { isUtf8 } from 'node:buffer';
import type { DataContext } from '../../data/data-context.js';
import { readRange } from '../../data/read-range.js';
import type { Api } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { responses, route } from '../route-parts.js';
import { rangeQuery, rangeSchema } from './data-schemas.js';
import { callerOf } from './keys-caller.js';
import { NO_STORE_HEADERS } from './values.js';

const rangeRoute = route({
  method: 'get',
  path: '/v1/range',
  operationId: 'range',
  summary: 'A page of keys in the order of their bytes, with their values',
  request: { query: rangeQuery },
  responses: responses(rangeSchema, 'up to `limit` rows; fewer if they are large or take long'),
});

export function registerRange(api: Api, context: DataContext): void {
  api.openapi(rangeRoute, async (request) => {
    const query = request.req.valid('query');
    const [prefix, start, end, delimiter] = [query.prefix, query.start, query.end, query.delimiter].map((key) =>
      key ? keyOf({ key }, query) : undefined,
    );
    const page = await readRange(
      context,
      { ...callerOf(request, query), exchange: request.env?.outgoing },
      {
        prefix,
        start,
        end,
        delimiter,
        cursor: query.cursor,
        limit: query.limit === undefined ? undefined : Number(query.limit),
        reverse: query.reverse === 'true',
        values: query.values !== 'false',
      },
    );
    const rows = page.rows.map(({ key, value, ...kind }) => ({
      ...(isUtf8(key) ? { key: encoded(key, 'utf8') } : { keyBase64: encoded(key, 'base64') }),
      ...(value && (isUtf8(value) ? { value: encoded(value, 'utf8') } : { valueBase64: encoded(value, 'base64') })),
      ...kind,
    }));
    return request.json({ rows, cursor: page.cursor ?? null }, 200, NO_STORE_HEADERS);
  });
}

function encoded(bytes: Uint8Array, encoding: BufferEncoding): string {
  return Buffer.from(bytes).toString(encoding);
}
