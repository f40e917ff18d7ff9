import type { OperationOptions } from '@memdb/client';
import { dataLink, type ManagerContext } from '../../context.js';
import { getWritingClient } from '../../data/data-context.js';
import {
  addedSchema,
  amountSchema,
  counterAddQuery,
  counterParameter,
  counterQuery,
  counterSchema,
  idempotencyHeader,
} from '../../requests/schemas.js';
import { runAction } from '../action.js';
import type { Api } from '../environment.js';
import { auditPlace, placeOf } from '../key-place.js';
import { jsonBody, responses, route } from '../route-parts.js';

const getCounterRoute = route({
  method: 'get',
  path: '/counters/{name}',
  operationId: 'getCounter',
  summary: 'The value of a counter, merged from a majority; 0 when nobody added to it',
  request: { params: counterParameter, query: counterQuery },
  responses: responses(counterSchema, 'the value'),
});

const addToCounterRoute = route({
  method: 'post',
  path: '/counters/{name}/add',
  operationId: 'addToCounter',
  summary: 'Adds to a counter exactly once, unless the consistency is one; a negative amount subtracts',
  request: {
    params: counterParameter,
    query: counterAddQuery,
    headers: idempotencyHeader,
    body: jsonBody(amountSchema),
  },
  responses: responses(addedSchema, 'it was added'),
});

/** Registers the routes that read and add to counters. A counter is unrelated to a key of the same name. */
export function registerCounters(api: Api, context: ManagerContext): void {
  api.openapi(getCounterRoute, async (request) => {
    const { name } = request.req.valid('param');
    const place = placeOf(context, { key: name }, request.req.valid('query'));
    const { consistency = 'quorum' } = request.req.valid('query');
    return request.json(
      { name, value: `${await dataLink(context).open.counter(place.name).get({ consistency })}` },
      200,
    );
  });
  api.openapi(addToCounterRoute, async (request) => {
    const { name } = request.req.valid('param');
    const place = placeOf(context, { key: name }, request.req.valid('query'));
    const { amount: text, consistency = 'quorum' } = request.req.valid('json');
    const amount = BigInt(text);
    const act = async (options: OperationOptions): Promise<object> => {
      const client = await getWritingClient(context, request.get('principal'), 0);
      const value = await client.counter(place.name).add(amount, { ...options, consistency });
      return { name, added: `${amount}`, value: value?.toString() };
    };
    const fields = auditPlace(place);
    return (await runAction(request, context, { name: 'counter add', fields, act, isAdd: true })) as never;
  });
}
