import { z } from '@hono/zod-openapi';
import { type DataContext, getDataClient } from '../../data/data-context.js';
import { describeSpace, expireSpace, listSpaces } from '../../data/spaces.js';
import { strictObjectSchema } from '../../requests/exact-schema.js';
import { ApiError, badRequest } from '../../requests/problem.js';
import { keyParameter, keyQuery } from '../../requests/schemas.js';
import type { Api } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { emptyResponse, failures, jsonBody, responses, route } from '../route-parts.js';
import { limitJson } from './bodies.js';
import { expirySchema, listQuery, parseExpiry } from './data-schemas.js';
import { textsAndOthers } from './key-list.js';
import { NO_STORE_HEADERS, noContent } from './values.js';
import { rejectConditionalHeaders } from './versions.js';

/** Its pattern matches any character, since a name may contain slashes. */
const PATH = '/v1/spaces/{name{[^]+}}';
const ofOne = { params: z.object({ name: keyParameter.shape.key }), query: keyQuery };

const pageSchema = z
  .object({
    spaces: z.array(z.string()),
    spacesBase64url: z.array(z.string()).describe('the names that are no text'),
    cursor: z.string().nullable().describe('for the next page; null: this was the last'),
  })
  .openapi('SpacePage');

const sizeSchema = z
  .object({
    keys: z.int(),
    bytes: z.int().describe('about what all that it holds takes'),
    jobs: z.int(),
    receipts: z.int(),
    expiresAt: z.string().nullable().describe('when the whole space expires'),
  })
  .openapi('SpaceSize');

const listRoute = route({
  method: 'get',
  path: '/v1/spaces',
  operationId: 'listSpaces',
  summary: 'A page of the names of spaces, in order',
  request: {
    query: strictObjectSchema({ ...keyQuery.shape, prefix: listQuery.shape.prefix, cursor: listQuery.shape.cursor }),
  },
  responses: responses(pageSchema, 'the spaces among up to a thousand keys, so a page may be empty'),
});

const sizeRoute = route({
  method: 'get',
  path: PATH,
  operationId: 'getSpace',
  summary: 'The size and the expiry of a space',
  request: ofOne,
  responses: responses(sizeSchema, 'it exists'),
});

const dropRoute = route({
  method: 'delete',
  path: PATH,
  operationId: 'dropSpace',
  summary: 'Deletes a space with all its keys and jobs, in one step',
  request: ofOne,
  responses: { 204: emptyResponse, ...failures },
});

const expireRoute = {
  method: 'post',
  path: `${PATH}/expire`,
  operationId: 'expireSpace',
  summary: 'Sets when a whole space expires; never, if the body is {}',
  request: { ...ofOne, body: jsonBody(expirySchema) },
  responses: { 204: emptyResponse, ...failures },
} as const;

/** Registers the routes for whole spaces. The routes for keys reach those of a space with `?space=`. */
export function registerSpaces(api: Api, context: DataContext): void {
  api.openapi(listRoute, async (request) => {
    const { prefix, cursor, ...query } = request.req.valid('query');
    const caller = { principal: request.get('principal'), exchange: request.env?.outgoing };
    const page = await listSpaces(context, caller, { prefix: prefix && keyOf({ key: prefix }, query), cursor });
    const [spaces, spacesBase64url] = textsAndOthers(page.names);
    return request.json({ spaces, spacesBase64url, cursor: page.cursor ?? null }, 200, NO_STORE_HEADERS);
  });

  api.openapi(sizeRoute, async (request) => {
    const name = keyOf({ key: request.req.valid('param').name }, request.req.valid('query'));
    const { keys, bytes, jobs, receipts, expiresAt } = await describeSpace(context, request.get('principal'), name);
    if (keys + jobs + receipts === 0 && expiresAt === undefined) throw noSuchSpace();
    const size = { keys, bytes, jobs, receipts, expiresAt: expiresAt?.toISOString() ?? null };
    return request.json(size, 200, NO_STORE_HEADERS);
  });

  api.openapi(dropRoute, async (request) => {
    rejectConditionalHeaders(request.req.raw.headers);
    const name = keyOf({ key: request.req.valid('param').name }, request.req.valid('query'));
    if (!(await (await getDataClient(context, request.get('principal'))).space(name).drop())) throw noSuchSpace();
    return noContent() as never;
  });

  api.openapi(route({ ...expireRoute, middleware: limitJson(context) }), async (request) => {
    const name = keyOf({ key: request.req.valid('param').name }, request.req.valid('query'));
    if ((await request.req.text()).trim() === '')
      throw badRequest('The body has the expiry, such as {"ttl":"1h"}. To remove the expiry, send {}.');
    const expiry = parseExpiry(request.req.valid('json'));
    if (!(await expireSpace(context, request.get('principal'), name, expiry))) throw noSuchSpace();
    return noContent() as never;
  });
}

function noSuchSpace(): ApiError {
  return new ApiError(404, 'no-such-key', 'There is no such space: it has no key, job, receipt or expiry.');
}
