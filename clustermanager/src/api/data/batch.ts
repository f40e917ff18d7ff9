import { isUtf8 } from 'node:buffer';
import type { z } from '@hono/zod-openapi';
import type { ReadOptions } from '@memdb/client';
import type { DataContext } from '../../data/data-context.js';
import { getDataKeys, type KeysCaller } from '../../data/data-keys.js';
import { lifetimeOf } from '../../requests/expiry.js';
import { batchProblemOf, dataProblemOf, type Problem } from '../../requests/problem.js';
import type { Api } from '../environment.js';
import { jsonBody, responses, route } from '../route-parts.js';
import { limitJson } from './bodies.js';
import { type BatchOperation, batchResultsSchema, batchSchema, parseExpiry, spaceQuery } from './data-schemas.js';
import { callerOf } from './keys-caller.js';
import { ReplyBudget } from './reply-budget.js';
import { deleteKey, noSuchKey } from './values.js';
import { etagOf } from './versions.js';

type BatchResult = z.infer<typeof batchResultsSchema>['results'][0];

const batchRoute = {
  method: 'post',
  path: '/v1/batch',
  operationId: 'runBatch',
  summary:
    'Many operations at once, in their order on each key; if one fails, so does the request, and its problem has all results',
  request: { query: spaceQuery, body: jsonBody(batchSchema) },
  responses: responses(batchResultsSchema, 'a result for each operation, in their order'),
} as const;

export function registerBatch(api: Api, context: DataContext): void {
  api.openapi(route({ ...batchRoute, middleware: limitJson(context) }), async (request) => {
    const { operations, consistency = 'quorum' } = request.req.valid('json');
    const caller = callerOf(request, request.req.valid('query'));
    const budget = new ReplyBudget(context.budget, request.env?.outgoing);
    const problems = new Map<BatchOperation, Problem>();
    const resultOf = (operation: BatchOperation, key: Uint8Array): Promise<BatchResult> =>
      runBatchOperation(operation, key, { consistency }, context, caller, budget).catch((error: unknown) => {
        const { problem } = dataProblemOf(error);
        const { status, code, outcome, detail } = problem;
        // An absent key is an answer.
        if (status !== 404) problems.set(operation, problem);
        return { status, code, outcome, detail };
      });
    const lastOnKey = new Map<string, Promise<BatchResult>>();
    const results = await Promise.all(
      operations.map((operation) => {
        const { key: text, keyBase64 = '' } = operation;
        const key = text === undefined ? Buffer.from(keyBase64, 'base64') : Buffer.from(text);
        const name = key.toString('latin1');
        const begin = (): Promise<BatchResult> => resultOf(operation, key);
        const result = lastOnKey.get(name)?.then(begin) ?? begin();
        lastOnKey.set(name, result);
        return result;
      }),
    );
    const problem = batchProblemOf(
      operations.map((one, at) => ({
        isWrite: one.do !== 'get' && results[at]?.status !== 404,
        problem: problems.get(one),
      })),
    );
    return budget.answer({ ...problem, results }, problem?.status) as never;
  });
}

async function runBatchOperation(
  operation: BatchOperation,
  key: Uint8Array,
  options: ReadOptions,
  context: DataContext,
  caller: KeysCaller,
  budget: ReplyBudget,
): Promise<BatchResult> {
  switch (operation.do) {
    case 'get': {
      const { bytes, stamp } = await (await getDataKeys(context, caller)).getVersion(key, options);
      if (bytes === undefined) throw noSuchKey();
      budget.admitRead(bytes.length);
      return { status: 200, ...valueAsJsonFields(bytes), etag: etagOf(stamp) };
    }
    case 'set': {
      const { value, valueBase64 = '' } = operation;
      const bytes = value ?? new Uint8Array(Buffer.from(valueBase64, 'base64'));
      const lifetime = lifetimeOf(parseExpiry(operation), context.world);
      await (await getDataKeys(context, caller)).set(key, bytes, { ...options, ...lifetime });
      return { status: 204 };
    }
    case 'delete':
      await deleteKey(context, caller, key, options);
      return { status: 204 };
  }
}

function valueAsJsonFields(bytes: Uint8Array): Pick<BatchResult, 'value' | 'valueBase64'> {
  const value = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return isUtf8(value) ? { value: value.toString() } : { valueBase64: value.toString('base64') };
}
