import { isUtf8 } from 'node:buffer';
import type { DataContext } from '../../data/data-context.js';
import { listKeys } from '../../data/list-keys.js';
import type { Api } from '../environment.js';
import { responses, route } from '../route-parts.js';
import { listQuery, listSchema } from './data-schemas.js';
import { NO_STORE_HEADERS } from './values.js';

const listKeysRoute = route({
  method: 'get',
  path: '/v1/kv',
  operationId: 'listKeys',
  summary: 'A page of keys, in no particular order',
  request: { query: listQuery },
  responses: responses(listSchema, 'a thousand keys or more, unless there are fewer or the search takes long'),
});

export function registerKeyList(api: Api, context: DataContext): void {
  api.openapi(listKeysRoute, async (request) => {
    const { prefix = '', cursor = '' } = request.req.valid('query');
    const page = await listKeys(context, request.get('principal'), prefix, cursor);
    const keys: string[] = [];
    const keysBase64url: string[] = [];
    for (const key of page.keys) {
      if (isUtf8(key)) keys.push(Buffer.from(key).toString());
      else keysBase64url.push(Buffer.from(key).toString('base64url'));
    }
    return request.json({ keys, keysBase64url, cursor: page.cursor ?? null }, 200, NO_STORE_HEADERS);
  });
}
