import { isUtf8 } from 'node:buffer';
import type { DataContext } from '../../data/data-context.js';
import { listKeys } from '../../data/list-keys.js';
import type { Api } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { responses, route } from '../route-parts.js';
import { listQuery, listSchema } from './data-schemas.js';
import { callerOf } from './keys-caller.js';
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
    const query = request.req.valid('query');
    const caller = { ...callerOf(request, query), exchange: request.env?.outgoing };
    const page = await listKeys(
      context,
      caller,
      query.prefix ? keyOf({ key: query.prefix }, query) : '',
      query.cursor ?? '',
    );
    const [keys, keysBase64url] = textsAndOthers(page.keys);
    return request.json({ keys, keysBase64url, cursor: page.cursor ?? null }, 200, NO_STORE_HEADERS);
  });
}

/** The names that are text, and the others in base64url. */
export function textsAndOthers(names: readonly Uint8Array[]): [string[], string[]] {
  const [texts, others]: [string[], string[]] = [[], []];
  for (const name of names) {
    if (isUtf8(name)) texts.push(Buffer.from(name).toString());
    else others.push(Buffer.from(name).toString('base64url'));
  }
  return [texts, others];
}
