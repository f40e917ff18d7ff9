import { z } from '@hono/zod-openapi';
import { type CollectionEvent, jsonOfEvent, type WatchEvent } from '@memdb/client';
import { bearerToken } from '../../auth/tokens.js';
import { principalOf } from '../../data/admission.js';
import type { DataContext } from '../../data/data-context.js';
import { getDataKeys } from '../../data/data-keys.js';
import { streamWatchBatches } from '../../data/watch-feed.js';
import { WATCH_HEADERS_DELAY_MS_MAX } from '../../limits.js';
import { waitFor } from '../../platform/world.js';
import { strictObjectSchema } from '../../requests/exact-schema.js';
import { ApiError, badRequest, dataProblemOf } from '../../requests/problem.js';
import type { Api, DataRequest } from '../environment.js';
import { checkUnambiguous } from '../guards.js';
import { keyOf } from '../key-parameter.js';
import { failures, route, validate } from '../route-parts.js';
import { spaceQuery } from './data-schemas.js';
import { callerOf } from './keys-caller.js';
import { NO_STORE_HEADERS } from './values.js';

const query = strictObjectSchema({
  prefix: z.string().max(16_384).optional().describe('only keys that begin so'),
  key: z.string().min(1).max(16_384).optional().describe('only this key'),
  ...spaceQuery.shape,
  from: z.string().optional().describe('the id of an event to go on behind, or now; Last-Event-ID goes before it'),
  counters: z.enum(['true', 'false']).optional().describe('counters in the place of keys'),
  collections: z
    .enum(['true', 'false'])
    .optional()
    .describe('a written collection is a put with its type, not an event collection'),
  token: z.string().optional().describe('the bearer token, for an EventSource, which sends no headers'),
});

export const WATCH_PATH = '/v1/watch';

const watchRoute = route({
  method: 'get',
  path: WATCH_PATH,
  operationId: 'watch',
  summary: 'The keys that there are, and then each change, as server-sent events',
  request: { query },
  responses: {
    200: {
      description:
        'events put, delete, collection, gap and synced; the data of each is JSON, and its id the token to go on from',
      content: { 'text/event-stream': { schema: { type: 'string' } } },
    },
    ...failures,
  },
});

/** Response headers for server-sent events. They tell proxies to forward each event without buffering. */
const HEADERS = { ...NO_STORE_HEADERS, 'Content-Type': 'text/event-stream; charset=utf-8', 'X-Accel-Buffering': 'no' };
const RETRY_PREAMBLE = 'retry: 1000\n\n';

/**
 * Registers the route that streams key changes as server-sent events. It does its own authentication, because it is the
 * only route that accepts a bearer token in the URL.
 */
export function registerWatch(api: Api, context: DataContext): void {
  api.openAPIRegistry.registerPath(watchRoute);
  api.get(WATCH_PATH, async (request) => {
    request.set('kind', 'data');
    const token = await authenticateWatch(request, context);
    try {
      return await answerWatch(request, context, token);
    } catch (error) {
      // An EventSource reconnects after the end of a stream, but never after a status other than 200.
      if (dataProblemOf(error).problem.status !== 503) throw error;
      return new Response(RETRY_PREAMBLE + formatFailureEvent(error), { headers: HEADERS });
    }
  });
}

async function answerWatch(request: DataRequest, context: DataContext, token: string | undefined): Promise<Response> {
  checkUnambiguous(request);
  const asked = validate(query, request.req.query());
  const { key, prefix = key ?? '', from, counters, collections } = asked;
  if (key !== undefined && asked.prefix !== undefined) throw badRequest('Give prefix or key, not both.');
  const wanted = Buffer.from(prefix === '' ? '' : keyOf({ key: prefix }, asked));
  const options = {
    prefix: wanted,
    from: request.req.header('Last-Event-ID') || from,
    counters: counters === 'true',
    collections: collections === 'true',
    holdCalls: false,
  };
  const watch = (await getDataKeys(context, callerOf(request, asked))).watch(options);
  if (request.req.method === 'HEAD') return new Response(null, { headers: HEADERS });
  const feed = streamWatchBatches(context, watch, { exchange: request.env?.outgoing, token });
  const isWanted = ({ keyBytes }: WatchEvent | CollectionEvent): boolean =>
    key === undefined || (keyBytes?.length ?? wanted.length) === wanted.length;
  const nextText = async (): Promise<string | undefined> => {
    const { done, value } = await feed.next();
    // An id without data fires no event, but an EventSource sends it when it reconnects.
    return done ? undefined : `${value.filter(isWanted).map(formatServerSentEvent).join('')}id: ${watch.token}\n\n`;
  };
  const first = nextText();
  // A watch that the cluster refuses at once fails here. If it is unreachable, respond 200 and keep waiting.
  await waitFor(context.world, first, WATCH_HEADERS_DELAY_MS_MAX);
  return new Response(
    createEventStream(first, nextText, () => watch.return()),
    { headers: HEADERS },
  );
}

/**
 * Authenticates a watch request and returns its bearer token. Throws ApiError, also for an admin token in the URL,
 * since URLs end up in logs.
 */
async function authenticateWatch(request: DataRequest, context: DataContext): Promise<string | undefined> {
  const { req } = request;
  const token = req.query('token');
  if (token === undefined) {
    request.set('principal', await principalOf(req.header('Authorization'), context, ['client', 'admin']));
    return bearerToken(req.header('Authorization'));
  }
  const principal = await context.sessions.admit(token);
  if (principal?.role === 'client' && principal.application === undefined) {
    request.set('principal', principal);
    return token;
  }
  const advice = '?token= takes a bearer token for data. The token of an event goes into ?from=.';
  throw principal === undefined
    ? new ApiError(401, 'not-authenticated', advice)
    : new ApiError(403, 'not-permitted', advice);
}

function formatFailureEvent(error: unknown): string {
  return `event: failure\ndata: ${JSON.stringify(dataProblemOf(error).problem)}\n\n`;
}

function formatServerSentEvent(event: WatchEvent | CollectionEvent): string {
  return `event: ${event.kind}\nid: ${event.token}\ndata: ${JSON.stringify(jsonOfEvent(event))}\n\n`;
}

/** A stream that asks for more events only when the client has read the previous ones. */
function createEventStream(
  first: Promise<string | undefined>,
  next: () => Promise<string | undefined>,
  end: () => Promise<unknown>,
): ReadableStream<Uint8Array> {
  let asked: typeof first | undefined = first;
  let isCancelled = false;
  const source = {
    start: (controller: ReadableStreamDefaultController<Uint8Array>) => controller.enqueue(Buffer.from(RETRY_PREAMBLE)),
    pull: async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      let isLast = false;
      const text = await (asked ?? next()).catch((error: unknown) => {
        isLast = true;
        return formatFailureEvent(error);
      });
      asked = undefined;
      if (isCancelled) return;
      if (text !== undefined) controller.enqueue(Buffer.from(text));
      if (text === undefined || isLast) controller.close();
    },
    cancel: async (): Promise<void> => {
      isCancelled = true;
      await end();
    },
  };
  return new ReadableStream(source, { highWaterMark: 0 });
}
