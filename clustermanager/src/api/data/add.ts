import { MemDbError, type OperationOptions } from '@memdb/client';
import { ADD_TIMEOUT_MS } from '../../limits.js';
import { answerOnce, failureAnswer } from '../action.js';
import type { Api } from '../environment.js';
import type { Answer } from '../idempotency.js';
import { keyOf } from '../key-parameter.js';
import { dataProblemOf } from '../problem.js';
import { failures, rawResponse, route } from '../route-parts.js';
import { idempotencyHeader, keyParameter, keyQuery } from '../schemas.js';
import { limitJson } from './bodies.js';
import { type DataContext, openData } from './data-context.js';
import { amountSchema } from './data-schemas.js';

const add = {
  method: 'post',
  path: '/v1/kv/{key{[^]+}}/add',
  operationId: 'addToValue',
  summary: 'Adds to a value that is a whole number, exactly once with an Idempotency-Key; an absent one counts as 0',
  request: {
    params: keyParameter,
    query: keyQuery,
    headers: idempotencyHeader,
    body: { content: { 'application/json': { schema: amountSchema } } },
  },
  responses: { 200: { ...rawResponse, description: 'the sum' }, ...failures },
} as const;

export function registerAdd(api: Api, context: DataContext): void {
  api.openapi(route({ ...add, middleware: limitJson(context) }), async (request) => {
    const key = keyOf(request.req.valid('param'), request.req.valid('query'));
    const { amount = 1 } = request.req.valid('json');
    const isExact = request.req.header('Idempotency-Key') !== undefined;
    const options = isExact ? { timeoutMs: ADD_TIMEOUT_MS } : {};
    return (await answerOnce(request, context.idempotent, () =>
      answerAdd(context, key, BigInt(amount), options),
    )) as never;
  });
}

/**
 * Adds to a value. The client retries under one operation id until it gets an answer or times out. The body of the
 * answer is the sum, or a problem document.
 */
export async function answerAdd(
  context: DataContext,
  key: Uint8Array,
  amount: bigint,
  options: OperationOptions,
): Promise<Answer> {
  try {
    const { sum } = await (await openData(context)).change(key, { then: { add: amount } }, options);
    if (sum === undefined) throw new MemDbError('counter-overflow', 'The sum would leave the range of 64 bits.');
    return { status: 200, contentType: 'application/octet-stream', body: `${sum}`, mayRetry: false };
  } catch (error) {
    return failureAnswer(dataProblemOf(error));
  }
}
