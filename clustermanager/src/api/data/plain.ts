import type { Api } from '../environment.js';
import { ApiError, badRequest } from '../problem.js';
import { emptyResponse, failures, jsonBody, noQuery, rawResponse, route } from '../route-parts.js';
import { limitJson } from './bodies.js';
import { type DataContext, openData } from './data-context.js';
import { createSchema, lifetimeOf, namedKeySchema, pairSchema } from './data-schemas.js';
import { answerValue, deleteKey, done, textOf } from './values.js';

/** Unlike a 204, a 201 has to state that its body is empty. */
const EMPTY = { 'Content-Length': '0' };

const set = {
  method: 'post',
  path: '/set',
  operationId: 'set',
  summary: 'Stores a value',
  request: { query: noQuery, body: jsonBody(pairSchema) },
  responses: { 204: emptyResponse, ...failures },
} as const;

const get = route({
  method: 'get',
  path: '/get',
  operationId: 'get',
  summary: 'The value of a key, as it is',
  request: { query: namedKeySchema },
  responses: { 200: rawResponse, ...failures },
});

const removal = {
  path: '/delete',
  summary: 'Deletes a key, which the query or the body names',
  request: { query: namedKeySchema, body: { content: { 'application/json': { schema: namedKeySchema } } } },
  responses: { 204: emptyResponse, ...failures },
} as const;

const create = {
  method: 'post',
  path: '/key',
  operationId: 'createKey',
  summary: 'Stores a value under a key that has none',
  request: { query: noQuery, body: jsonBody(createSchema) },
  responses: { 201: { description: 'it is stored' }, ...failures },
} as const;

/** The short forms that people type first. */
export function registerPlain(api: Api, context: DataContext): void {
  const limit = limitJson(context);

  api.openapi(route({ ...set, middleware: limit }), async (request) => {
    const { key, value, ttl } = request.req.valid('json');
    await (await openData(context)).set(key, textOf(value), lifetimeOf(ttl));
    return done() as never;
  });

  api.openapi(get, async (request) => {
    return (await answerValue(request, context, named(request.req.valid('query').key), {})) as never;
  });

  for (const [method, operationId] of [
    ['post', 'delete'],
    ['delete', 'deleteNamed'],
  ] as const) {
    api.openapi(route({ ...removal, method, operationId, middleware: limit }), async (request) => {
      await deleteKey(context, named(request.req.valid('query').key ?? request.req.valid('json').key), {});
      return done() as never;
    });
  }

  api.openapi(route({ ...create, middleware: limit }), async (request) => {
    const [[key, value] = ['', '']] = Object.entries(request.req.valid('json'));
    const { applied } = await (await openData(context)).change(key, { if: 'absent', then: { set: textOf(value) } });
    if (!applied) throw new ApiError(409, 'key-exists', 'The key has a value already; POST /set replaces it.');
    return new Response(null, {
      status: 201,
      headers: { ...EMPTY, Location: `key/${encodeURIComponent(key)}` },
    }) as never;
  });
}

function named(key: string | undefined): string {
  if (key !== undefined) return key;
  throw badRequest('Name the key: ?key=user:1, or {"key":"user:1"} as the body.');
}
