import { z } from '@hono/zod-openapi';
import type { FieldValue, TableRow } from '@memdb/client';
import { describeSpace, rawTable } from '@memdb/client/tools';
import { RANGE_ROWS_MAX } from '@memdb/protocol';
import { type DataContext, getDataClient } from '../../data/data-context.js';
import { CALL_TIMEOUT_MS_MAX } from '../../limits.js';
import { strictObjectSchema } from '../../requests/exact-schema.js';
import { JSON_LIMITS } from '../../requests/json-text.js';
import { badRequest } from '../../requests/problem.js';
import type { Api, DataRequest } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { asJson, jsonBody, responses, route } from '../route-parts.js';
import { limitJson } from './bodies.js';
import { oneSpaceQuery } from './data-schemas.js';
import { jsonResponse, NO_STORE_HEADERS } from './values.js';

const scalar = z.union([z.string(), z.number(), z.boolean()], 'it is text, a number or a boolean');

const selection = {
  table: z.string().min(1).optional().describe('the name of the table, whose keys keyOf has made'),
  prefix: z.string().min(1).optional().describe('instead of table: what the keys of its rows begin with'),
  fields: z.array(z.string()).describe('those of the index, such as ["status", "owner.id"]'),
  unique: z.boolean().optional().describe('whether the index is unique'),
  values: z.array(scalar.nullable()).optional().describe('of the first fields; null is for the rows that lack one'),
  start: scalar.optional().describe('the lowest value of the next field'),
  end: scalar.optional().describe('only values of the next field below this one'),
};

const countSchema = strictObjectSchema(selection);
const querySchema = strictObjectSchema({
  ...selection,
  reverse: z.boolean().optional(),
  limit: z.int().min(1).max(RANGE_ROWS_MAX).optional().describe('the most rows; 1000 when absent'),
  cursor: z.string().nullable().optional().describe('of the page before'),
});

const rowsSchema = z
  .object({
    rows: z.array(
      z.object({ id: z.union([z.string(), z.number()]), key: z.string(), value: z.record(z.string(), z.unknown()) }),
    ),
    cursor: z.string().nullable().describe('for the next page; null: this was the last'),
  })
  .openapi('RowPage');

const indexesSchema = z
  .object({
    indexes: z.array(
      z.object({
        prefix: z.string(),
        fields: z.array(z.string()),
        unique: z.boolean(),
        entries: z.int(),
        bytes: z.int(),
        keysDone: z.int().describe('the keys of its table that its build has looked at'),
        keysLeft: z.int().describe('it answers queries when none is left'),
      }),
    ),
  })
  .openapi('Indexes');

const listRoute = route({
  method: 'get',
  path: '/v1/indexes',
  operationId: 'listIndexes',
  summary: 'The indexes of a space, with their size and progress',
  request: { query: oneSpaceQuery },
  responses: responses(indexesSchema, 'none if the space is absent'),
});

const queryRoute = {
  method: 'post',
  path: '/v1/indexes/query',
  operationId: 'queryIndex',
  summary: 'A page of the rows that an index finds; it builds the index if the space lacks it',
  request: { query: oneSpaceQuery, body: jsonBody(querySchema) },
  responses: responses(rowsSchema, 'up to `limit` rows from one moment; fewer if they are large'),
} as const;

const countRoute = {
  method: 'post',
  path: '/v1/indexes/count',
  operationId: 'countIndex',
  summary: 'The number of rows that an index finds; it builds the index if the space lacks it',
  request: { query: oneSpaceQuery, body: jsonBody(countSchema) },
  responses: responses(z.object({ count: z.int() }).openapi('RowCount'), 'the number'),
} as const;

export function registerIndexes(api: Api, context: DataContext): void {
  const middleware = limitJson(context, JSON_LIMITS.query);
  const select = async (
    request: DataRequest,
    query: z.infer<typeof oneSpaceQuery>,
    given: z.infer<typeof countSchema>,
  ) => {
    const { table, prefix, fields, unique } = given;
    if ((table === undefined) === (prefix === undefined)) throw badRequest('Give table or prefix, one of them.');
    const index = fields as [string, ...string[]];
    const name = fields.join(', ');
    const rows = rawTable(table ?? { prefix: prefix as string }, { [name]: unique ? { unique: index } : index });
    const { values = [], start, end } = JSON.parse(await request.req.text(), keepDigits) as ExactValues;
    const space = (await getDataClient(context, request.get('principal'))).space(keyOf({ key: query.space }, query));
    return {
      found: space.table(rows).by(name, ...(values as [])),
      options: { start, end, timeoutMs: CALL_TIMEOUT_MS_MAX },
    };
  };

  api.openapi(listRoute, async (request) => {
    const query = request.req.valid('query');
    const db = await getDataClient(context, request.get('principal'));
    const { indexes = [] } = (await describeSpace(db, keyOf({ key: query.space }, query))) ?? {};
    return request.json(asJson({ indexes }), 200, NO_STORE_HEADERS);
  });

  api.openapi(route({ ...queryRoute, middleware }), async (request) => {
    const { reverse, limit = RANGE_ROWS_MAX, cursor, ...given } = request.req.valid('json');
    const { found, options } = await select(request, request.req.valid('query'), given);
    const range = found.range({ ...options, reverse, limit, cursor, snapshot: false });
    const rows = (await range.nextPage())?.rows ?? [];
    const text = `{"rows":[${rows.map(rowText).join()}],"cursor":${JSON.stringify(range.cursor ?? null)}}`;
    context.budget.reserveIfLarge(request.env?.outgoing, text.length);
    return jsonResponse(text) as never;
  });

  api.openapi(route({ ...countRoute, middleware }), async (request) => {
    const { found, options } = await select(request, request.req.valid('query'), request.req.valid('json'));
    return request.json({ count: await found.count(options) }, 200, NO_STORE_HEADERS);
  });
}

interface ExactValues {
  readonly values?: FieldValue[];
  readonly start?: NonNullable<FieldValue>;
  readonly end?: NonNullable<FieldValue>;
}

/** An index tells integers beyond 2^53 apart. */
function keepDigits(_: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  return typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value;
}

/** An index has only rows that are JSON objects. */
function rowText({ id, key, value }: TableRow<Uint8Array>): string {
  const idText = typeof id === 'bigint' ? `${id}` : JSON.stringify(id);
  return `{"id":${idText},"key":${JSON.stringify(key)},"value":${Buffer.from(value).toString().trim()}}`;
}
