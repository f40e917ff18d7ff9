import { addToCounter, tryAddToCounter } from '../../data/counters.js';
import type { DataContext } from '../../data/data-context.js';
import { getDataClient } from '../../data/data-context.js';
import { idempotencyHeader, keyParameter, keyQuery } from '../../requests/schemas.js';
import { respondToAdd } from '../action.js';
import type { Api } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { emptyResponse, failures, route } from '../route-parts.js';
import { limitJson } from './bodies.js';
import { counterAddSchema, counterQuery, parseExpiry, tryAddResultSchema, tryAddSchema } from './data-schemas.js';
import { noContent } from './values.js';
import { rejectConditionalHeaders } from './versions.js';

const PATH = '/v1/counters/{key{[^]+}}';

const sumResponse = (description: string) =>
  ({ description, content: { 'text/plain': { schema: { type: 'string' } } } }) as const;

const getRoute = route({
  method: 'get',
  path: PATH,
  operationId: 'getCounterValue',
  summary: 'The value of a counter; 0 if it does not exist',
  request: { params: keyParameter, query: counterQuery },
  responses: { 200: sumResponse('the value in digits'), ...failures },
});

const deleteRoute = route({
  method: 'delete',
  path: PATH,
  operationId: 'deleteCounter',
  summary: 'Removes all adds of a counter',
  request: { params: keyParameter, query: counterQuery },
  responses: { 204: emptyResponse, ...failures },
});

const addRoute = {
  method: 'post',
  path: `${PATH}/add`,
  operationId: 'addToCounterValue',
  summary: 'Adds to a counter, for ever or until ttl or expiresAt',
  request: {
    params: keyParameter,
    query: keyQuery,
    headers: idempotencyHeader,
    body: { content: { 'application/json': { schema: counterAddSchema } } },
  },
  responses: { 200: sumResponse("the counter's value after the add; empty at consistency one"), ...failures },
} as const;

const tryAddRoute = {
  method: 'post',
  path: `${PATH}/try-add`,
  operationId: 'tryAddToCounter',
  summary: 'Adds to a counter unless it would pass max: a rate limiter with ttl, and a quota without',
  request: { ...addRoute.request, body: { content: { 'application/json': { schema: tryAddSchema } }, required: true } },
  responses: {
    200: { description: 'whether it was added', content: { 'application/json': { schema: tryAddResultSchema } } },
    ...failures,
  },
} as const;

export function registerDataCounters(api: Api, context: DataContext): void {
  api.openapi(getRoute, async (request) => {
    const query = request.req.valid('query');
    const counter = (await getDataClient(context, request.get('principal'))).counter(
      keyOf(request.req.valid('param'), query),
    );
    return request.text(`${await counter.get({ consistency: query.consistency ?? 'quorum' })}`) as never;
  });
  api.openapi(deleteRoute, async (request) => {
    rejectConditionalHeaders(request.req.raw.headers);
    const query = request.req.valid('query');
    const counter = (await getDataClient(context, request.get('principal'))).counter(
      keyOf(request.req.valid('param'), query),
    );
    await counter.delete({ consistency: query.consistency ?? 'quorum' });
    return noContent() as never;
  });
  api.openapi(route({ ...addRoute, middleware: limitJson(context) }), async (request) => {
    const name = keyOf(request.req.valid('param'), request.req.valid('query'));
    const { amount = 1, consistency = 'quorum', ...expiry } = request.req.valid('json');
    const add = { name, amount: BigInt(amount), consistency, ...parseExpiry(expiry) };
    return (await respondToAdd(request, context.keyedAdds, (options) =>
      addToCounter(context, request.get('principal'), add, options),
    )) as never;
  });
  api.openapi(route({ ...tryAddRoute, middleware: limitJson(context) }), async (request) => {
    const name = keyOf(request.req.valid('param'), request.req.valid('query'));
    const { amount = 1, max, ...expiry } = request.req.valid('json');
    const add = { name, amount: BigInt(amount), max: BigInt(max), ...parseExpiry(expiry) };
    return (await respondToAdd(request, context.keyedAdds, (options) =>
      tryAddToCounter(context, request.get('principal'), add, options),
    )) as never;
  });
}
