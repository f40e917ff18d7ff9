import { z } from '@hono/zod-openapi';
import { type Client, MemDbError, type Transaction } from '@memdb/client';
import { rawQueue, textMembers } from '@memdb/client/tools';
import { jsonParts, parseDurationMs, parseExpiresAtMs, storedText, textBytes } from '@memdb/protocol';
import { type DataContext, getDataClient } from '../../data/data-context.js';
import { lifetimeOf } from '../../requests/expiry.js';
import { JSON_LIMITS } from '../../requests/json-text.js';
import { badRequest } from '../../requests/problem.js';
import type { Api, DataRequest } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { emptyResponse, failures, jsonBody, noQuery, responses, route } from '../route-parts.js';
import { limitJson } from './bodies.js';
import { oneSpaceQuery, parseExpiry } from './data-schemas.js';
import { decodeLease, encodeLease } from './job-lease.js';
import * as schemas from './job-schemas.js';
import { jsonResponse, NO_STORE_HEADERS, noContent } from './values.js';

const params = z.object({ queue: z.string().min(1) });
const DONE = { 204: emptyResponse, ...failures };

const enqueueRoute = {
  method: 'post',
  path: '/v1/jobs/{queue}',
  operationId: 'enqueueJob',
  summary: 'Stores a job in a space, in one commit with any writes',
  request: { params, query: oneSpaceQuery, body: jsonBody(schemas.enqueueSchema) },
  responses: DONE,
} as const;

const takeRoute = {
  method: 'post',
  path: '/v1/jobs/{queue}/take',
  operationId: 'takeJobs',
  summary: 'Leases due jobs of any spaces, and waits for them if there are none',
  request: { params, query: noQuery, body: { content: { 'application/json': { schema: schemas.takeSchema } } } },
  responses: responses(schemas.takenSchema, 'up to `most` jobs; none if none was due in time'),
} as const;

const onLease = <Verb extends string, Schema extends z.ZodType>(verb: Verb, summary: string, schema: Schema) =>
  ({
    method: 'post',
    path: `/v1/jobs/{queue}/${verb}`,
    operationId: `${verb}Job`,
    summary,
    request: { params, query: noQuery, body: jsonBody(schema) },
  }) as const;

const renewRoute = { ...onLease('renew', 'Begins the lease of a job anew', schemas.renewSchema), responses: DONE };
const finishRoute = {
  ...onLease('finish', 'Completes a job, in one commit with any writes in its space', schemas.finishSchema),
  responses: DONE,
};
const failRoute = {
  ...onLease('fail', 'Ends an attempt of a job with an error', schemas.failSchema),
  responses: responses(schemas.failedSchema, 'the job runs again, or is kept as failed'),
};

/** Registers the routes by which programs in other languages enqueue and run jobs. */
export function registerJobs(api: Api, context: DataContext): void {
  const middleware = limitJson(context, JSON_LIMITS.job);
  const clientOf = (request: DataRequest): Promise<Client> => getDataClient(context, request.get('principal'));
  const leaseOf = async (request: DataRequest, name: string, text: string) => {
    const [db, { space, leaseMs, policy, ...lease }] = [await clientOf(request), decodeLease(name, text)];
    return { db, space, lease, leases: db.relayLeases(rawQueue(name, policy), leaseMs) };
  };

  api.openapi(route({ ...enqueueRoute, middleware }), async (request) => {
    const [{ delay, at, key, ifWaiting, writes }, query] = [request.req.valid('json'), request.req.valid('query')];
    const [queue, body] = [rawQueue(request.req.valid('param').queue), await request.req.text()];
    const options = { key, ifWaiting, delayMs: msOf(delay), at: at === undefined ? at : dateOf(at) };
    await (await clientOf(request)).space(keyOf({ key: query.space }, query)).transaction((tx) => {
      write(context, tx, writes, body);
      tx.enqueue(queue, sourceOf(body, 'data'), options);
    });
    return noContent() as never;
  });

  api.openapi(route({ ...takeRoute, middleware }), async (request) => {
    const { most = 1, wait = '20s', lease = '30s', attempts, backoff, perSpace } = request.req.valid('json');
    const queue = rawQueue(request.req.valid('param').queue, { attempts, perSpace, backoffMs: msOf(backoff) });
    const [leaseMs, waitMs] = [msOf(lease), msOf(wait)] as [number, number];
    const signal = AbortSignal.any([request.req.raw.signal, context.stopping]);
    const jobs = await (await clientOf(request)).relayTake(queue, { most, leaseMs, waitMs, signal });
    const texts = jobs.map((job) => {
      const { id, attempt, key, space, data } = job;
      const head = {
        id: Buffer.from(id).toString('hex'),
        ...textMembers('space', textBytes(space)),
        key: key || null,
        attempt,
      };
      const text = JSON.stringify({ ...head, lease: encodeLease(queue.name, { ...job, leaseMs, policy: queue }) });
      return `${text.slice(0, -1)},"data":${Buffer.from(data)}}`;
    });
    const text = `{"jobs":[${texts.join()}]}`;
    context.budget.forceReserve(request.env?.outgoing, text.length);
    return jsonResponse(text) as never;
  });

  api.openapi(route({ ...renewRoute, middleware }), async (request) => {
    const { space, lease, leases } = await leaseOf(
      request,
      request.req.valid('param').queue,
      request.req.valid('json').lease,
    );
    if ((await leases.renew(space, [lease])).length !== 0) throw leaseLost();
    return noContent() as never;
  });

  api.openapi(route({ ...finishRoute, middleware }), async (request) => {
    const [given, body] = [request.req.valid('json'), await request.req.text()];
    const { db, space, lease, leases } = await leaseOf(request, request.req.valid('param').queue, given.lease);
    await db.space(textBytes(space)).transaction((tx) => {
      leases.finishIn(tx, lease);
      write(context, tx, given.writes, body);
    });
    return noContent() as never;
  });

  api.openapi(route({ ...failRoute, middleware }), async (request) => {
    const given = request.req.valid('json');
    const { space, lease, leases } = await leaseOf(request, request.req.valid('param').queue, given.lease);
    const nextMs = await leases.fail(space, lease, given.error, false);
    if (nextMs === undefined) throw leaseLost();
    return request.json({ retryAt: nextMs === 0 ? null : new Date(nextMs).toISOString() }, 200, NO_STORE_HEADERS);
  });
}

/** Values and amounts come from the text of the `body`, which has all their digits. */
function write(
  { world }: DataContext,
  tx: Transaction,
  writes: readonly schemas.Write[] | undefined,
  body: string,
): void {
  const sources = writes === undefined ? [] : jsonParts(sourceOf(body, 'writes'));
  for (const [at, one] of writes?.entries() ?? []) {
    const textOf = (field: string): string => storedText(sourceOf(sources[at]?.source ?? '', field));
    if (one.do === 'delete') tx.delete(one.key);
    else if (one.do === 'set') tx.set(one.key, textOf('value'), lifetimeOf(parseExpiry(one), world));
    else {
      const [amount, min, max] = [one.amount, one.min, one.max].map((number) =>
        number === undefined ? number : BigInt(number),
      );
      tx.add(one.key, amount as bigint, { min, max });
    }
  }
}

/** Of a field that the schema has found in this JSON object. */
function sourceOf(json: string, field: string): string {
  return jsonParts(json).findLast(({ name }) => name === field)?.source as string;
}

function msOf(duration: string | undefined): number | undefined {
  return duration === undefined ? undefined : parseDurationMs(duration);
}

function dateOf(text: string): Date {
  const ms = parseExpiresAtMs(text);
  if (typeof ms === 'string') throw badRequest(`at ${ms}.`);
  return new Date(ms);
}

function leaseLost(): MemDbError {
  return new MemDbError('lease-lost', 'This attempt no longer has the lease of its job.');
}
