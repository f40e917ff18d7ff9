import type { z } from '@hono/zod-openapi';
import type { DataContext } from '../../data/data-context.js';
import { getDataKeys } from '../../data/data-keys.js';
import { changeExpiryOf, lifetimeOf } from '../../requests/expiry.js';
import { badRequest, throwTruncatedBody } from '../../requests/problem.js';
import { keyParameter } from '../../requests/schemas.js';
import type { Api, DataRequest } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { emptyResponse, failures, rawBody, rawResponse, route, validate } from '../route-parts.js';
import { limitValue } from './bodies.js';
import { parseExpiry, readHeaders, readQuery, writeHeaders, writeQuery } from './data-schemas.js';
import { callerOf } from './keys-caller.js';
import { deleteKey, noContent, respondWithValue, valueRequestOf } from './values.js';
import { conditionFailed, conditionOf, etagOf } from './versions.js';

/** The route of one key. Its pattern matches any character, since a key may contain slashes and line breaks. */
const PATH = '/v1/kv/{key{[^]+}}';
const SHORT_PATH = '/key/{key{[^]+}}';

const getValueRoute = route({
  method: 'get',
  path: PATH,
  operationId: 'getValue',
  summary: 'The value of a key, as it is',
  request: { params: keyParameter, query: readQuery, headers: readHeaders },
  responses: { 200: rawResponse, 304: { description: 'the client has this version' }, ...failures },
});

const deleteValueRoute = route({
  method: 'delete',
  path: PATH,
  operationId: 'deleteValue',
  summary: 'Deletes a key',
  request: { params: keyParameter, query: readQuery, headers: writeHeaders },
  responses: { 204: emptyResponse, ...failures },
});

const putValueRoute = route({
  method: 'put',
  path: PATH,
  operationId: 'putValue',
  summary: 'Stores the body as the value of a key',
  request: { params: keyParameter, query: writeQuery, headers: writeHeaders, body: rawBody },
  responses: { 204: emptyResponse, ...failures },
});

const shorthandGetRoute = route({ ...getValueRoute, path: SHORT_PATH, operationId: 'getKey' });
const shorthandDeleteRoute = route({ ...deleteValueRoute, path: SHORT_PATH, operationId: 'removeKey' });

/** Registers the routes that GET, PUT and DELETE a key, which are the most frequent requests. */
export function registerKv(api: Api, context: DataContext): void {
  for (const route of [getValueRoute, putValueRoute, deleteValueRoute, shorthandGetRoute, shorthandDeleteRoute])
    api.openAPIRegistry.registerPath(route);
  const path = getValueRoute.getRoutingPath();
  const paths = [path, shorthandGetRoute.getRoutingPath()];

  api.on('GET', paths, (request) => {
    const { key, caller, consistency = 'quorum' } = parseKeyAndQuery(readQuery, request);
    return respondWithValue(valueRequestOf(request), context, caller, key, { consistency });
  });

  api.put(path, limitValue(context), async (request) => {
    const query = parseKeyAndQuery(writeQuery, request);
    const { key, caller, consistency } = query;
    const lifetime = lifetimeOf(parseExpiry(query), context.world);
    const condition = conditionOf(request.req.header('If-Match'), request.req.header('If-None-Match'));
    const value = new Uint8Array(await request.req.arrayBuffer().catch(throwTruncatedBody));
    const db = await getDataKeys(context, caller);
    if (condition === undefined) {
      await db.set(key, value, { consistency: consistency ?? 'quorum', ...lifetime });
      return noContent();
    }
    requireSerialConsistency(consistency);
    const expiry = changeExpiryOf(lifetime);
    const { applied, stamp } = await db.change(key, { if: condition, then: { set: value }, expiry });
    if (!applied) throw conditionFailed();
    return noContent({ ETag: etagOf(stamp) });
  });

  api.on('DELETE', paths, async (request) => {
    const { key, caller, consistency } = parseKeyAndQuery(readQuery, request);
    const condition = conditionOf(request.req.header('If-Match'), request.req.header('If-None-Match'));
    if (condition === undefined) {
      await deleteKey(context, caller, key, { consistency: consistency ?? 'quorum' });
      return noContent();
    }
    requireSerialConsistency(consistency);
    const { applied } = await (await getDataKeys(context, caller)).change(key, {
      if: condition,
      then: 'delete',
    });
    if (!applied) throw conditionFailed();
    return noContent();
  });
}

/**
 * Validates the key and the query of a request. Other routes leave this to the framework's middleware, which would
 * cost a sixth of the time of a short request.
 */
function parseKeyAndQuery<Query extends z.infer<typeof readQuery>>(schema: z.ZodType<Query>, request: DataRequest) {
  const { req } = request;
  const query = validate(schema, req.query());
  return { ...query, key: keyOf(validate(keyParameter, req.param()), query), caller: callerOf(request, query) };
}

function requireSerialConsistency(consistency: string | undefined): void {
  if (consistency === undefined || consistency === 'serial') return;
  throw badRequest('A conditional write runs at consistency serial; leave out the consistency option.');
}
