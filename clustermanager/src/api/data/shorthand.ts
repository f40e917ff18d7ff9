import { jsonParts, storedText } from '@memdb/protocol';
import { type DataContext, getDataClient } from '../../data/data-context.js';
import { lifetimeOf } from '../../requests/expiry.js';
import { JSON_LIMITS } from '../../requests/json-text.js';
import { ApiError, badRequest } from '../../requests/problem.js';
import type { Api } from '../environment.js';
import { emptyResponse, failures, jsonBody, noQuery, rawResponse, route } from '../route-parts.js';
import { limitJson } from './bodies.js';
import { createSchema, namedKeySchema, pairSchema, parseExpiry } from './data-schemas.js';
import { deleteKey, noContent, respondWithValue, valueRequestOf } from './values.js';

/** Headers for a 201 response without a body. Unlike a 204, it needs an explicit length of 0. */
const EMPTY_BODY_HEADERS = { 'Content-Length': '0' };

const set = {
  method: 'post',
  path: '/set',
  operationId: 'set',
  summary: 'Stores a value',
  request: { query: noQuery, body: jsonBody(pairSchema) },
  responses: { 204: emptyResponse, ...failures },
} as const;

const getRoute = route({
  method: 'get',
  path: '/get',
  operationId: 'get',
  summary: 'The value of a key, as it is',
  request: { query: namedKeySchema },
  responses: { 200: rawResponse, ...failures },
});

const deleteRouteBase = {
  path: '/delete',
  summary: 'Deletes a key, which the query or the body names',
  request: { query: namedKeySchema, body: { content: { 'application/json': { schema: namedKeySchema } } } },
  responses: { 204: emptyResponse, ...failures },
} as const;

const createKeyRoute = {
  method: 'post',
  path: '/key',
  operationId: 'createKey',
  summary: 'Stores a value under a key that has none',
  request: { query: noQuery, body: jsonBody(createSchema) },
  responses: { 201: { description: 'it is stored' }, ...failures },
} as const;

/** Registers the shorthand routes `/set`, `/get`, `/delete` and `POST /key`. */
export function registerShorthandRoutes(api: Api, context: DataContext): void {
  const limit = limitJson(context);
  const limitPair = limitJson(context, JSON_LIMITS.value);

  api.openapi(route({ ...set, middleware: limitPair }), async (request) => {
    const pair = request.req.valid('json');
    const lifetime = lifetimeOf(parseExpiry(pair), context.world);
    const { source = '' } = jsonParts(await request.req.text()).find(({ name }) => name === 'value') ?? {};
    await (await getDataClient(context, request.get('principal'))).set(pair.key, storedText(source), { ...lifetime });
    return noContent() as never;
  });

  api.openapi(getRoute, async (request) => {
    const [caller, key] = [{ principal: request.get('principal') }, requireKey(request.req.valid('query').key)];
    return (await respondWithValue(valueRequestOf(request), context, caller, key, {})) as never;
  });

  for (const [method, operationId] of [
    ['post', 'delete'],
    ['delete', 'deleteNamed'],
  ] as const) {
    api.openapi(route({ ...deleteRouteBase, method, operationId, middleware: limit }), async (request) => {
      await deleteKey(
        context,
        { principal: request.get('principal') },
        requireKey(request.req.valid('query').key, request.req.valid('json').key),
        {},
      );
      return noContent() as never;
    });
  }

  api.openapi(route({ ...createKeyRoute, middleware: limitPair }), async (request) => {
    const pairs = jsonParts(await request.req.text());
    const [{ name: key, source } = { name: undefined, source: '' }] = pairs;
    if (key === undefined || pairs.length > 1) {
      throw badRequest('The request has one key with its value, such as {"user:1":"Ada"}.');
    }
    const change = { if: 'absent', then: { set: storedText(source) } } as const;
    const { applied } = await (await getDataClient(context, request.get('principal'))).change(key, change);
    if (!applied) throw new ApiError(409, 'key-exists', 'The key has a value already; POST /set replaces it.');
    return new Response(null, {
      status: 201,
      headers: { ...EMPTY_BODY_HEADERS, Location: `key/${encodeURIComponent(key)}` },
    }) as never;
  });
}

function requireKey(inQuery: string | undefined, inBody = inQuery): string {
  if (inQuery !== undefined && inQuery !== inBody) throw badRequest('Query and body name different keys; keep one.');
  if (inBody !== undefined) return inBody;
  throw badRequest('Name the key: ?key=user:1, or {"key":"user:1"} as the body.');
}
