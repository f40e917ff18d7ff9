import { addToValue } from '../../data/add.js';
import type { DataContext } from '../../data/data-context.js';
import { idempotencyHeader, keyParameter } from '../../requests/schemas.js';
import { respondToAdd } from '../action.js';
import type { Api } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { failures, rawResponse, route } from '../route-parts.js';
import { limitJson } from './bodies.js';
import { amountSchema, spaceQuery } from './data-schemas.js';
import { callerOf } from './keys-caller.js';

const addRoute = {
  method: 'post',
  path: '/v1/kv/{key{[^]+}}/add',
  operationId: 'addToValue',
  summary: 'Adds to a value that is a whole number, exactly once with an Idempotency-Key; an absent one counts as 0',
  request: {
    params: keyParameter,
    query: spaceQuery,
    headers: idempotencyHeader,
    body: { content: { 'application/json': { schema: amountSchema } } },
  },
  responses: { 200: { ...rawResponse, description: 'the sum' }, ...failures },
} as const;

export function registerAdd(api: Api, context: DataContext): void {
  api.openapi(route({ ...addRoute, middleware: limitJson(context) }), async (request) => {
    const key = keyOf(request.req.valid('param'), request.req.valid('query'));
    const caller = callerOf(request, request.req.valid('query'));
    const { amount = 1 } = request.req.valid('json');
    return (await respondToAdd(request, context.keyedAdds, (options) =>
      addToValue(context, caller, key, BigInt(amount), options),
    )) as never;
  });
}
