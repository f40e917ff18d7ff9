import { z } from '@hono/zod-openapi';
import { type CollectionEvent, jsonOfChanges, jsonOfEvent, type WatchEvent } from '@memdb/client';
import { type DataContext, getDataClient } from '../../data/data-context.js';
import { getDataKeys } from '../../data/data-keys.js';
import { streamChanges, streamWatchBatches } from '../../data/watch-feed.js';
import { strictObjectSchema } from '../../requests/exact-schema.js';
import { badRequest } from '../../requests/problem.js';
import type { Api, DataRequest } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import { failures, route, validate } from '../route-parts.js';
import { flagSchema, oneSpaceQuery, spaceQuery } from './data-schemas.js';
import { type EventFeed, registerEventStream } from './event-streams.js';
import { callerOf } from './keys-caller.js';

const prefixSchema = z.string().max(16_384).optional().describe('only keys that begin so');
const tokenSchema = z.string().optional().describe('the bearer token, for an EventSource, which sends no headers');

const watchQuery = strictObjectSchema({
  prefix: prefixSchema,
  key: z.string().min(1).max(16_384).optional().describe('only this key'),
  ...spaceQuery.shape,
  from: z.string().optional().describe('the id of an event to go on behind, or now; Last-Event-ID goes before it'),
  counters: flagSchema.describe('counters in the place of keys'),
  collections: flagSchema.describe('a written collection is a put with its type, not an event collection'),
  token: tokenSchema,
});

const changesQuery = strictObjectSchema({
  ...oneSpaceQuery.shape,
  prefix: prefixSchema,
  since: z.string().optional().describe('the id of an event to go on behind; Last-Event-ID goes before it'),
  live: flagSchema.describe('false ends the stream with the first whole batch'),
  values: flagSchema.describe('false leaves the values out'),
  token: tokenSchema,
});

const streamOf = (description: string) =>
  ({
    200: { description, content: { 'text/event-stream': { schema: { type: 'string' } } } },
    ...failures,
  }) as const;

const watchRoute = route({
  method: 'get',
  path: '/v1/watch',
  operationId: 'watch',
  summary: 'The keys that there are, and then each change, as server-sent events',
  request: { query: watchQuery },
  responses: streamOf(
    'events put, delete, collection, gap and synced; the data of each is JSON, and its id the token to go on from',
  ),
});

const changesRoute = route({
  method: 'get',
  path: '/v1/changes',
  operationId: 'changes',
  summary: 'What has changed in a space since a token that never expires, as server-sent events',
  request: { query: changesQuery },
  responses: streamOf(
    'events changes, whose data is JSON with cleared, puts, token, isWhole and expiresAt, and whose id is the token',
  ),
});

export const STREAM_PATHS: readonly string[] = [watchRoute.path, changesRoute.path];

/** Registers the routes that stream changes as server-sent events. */
export function registerWatch(api: Api, context: DataContext): void {
  registerEventStream(api, context, watchRoute, (request, token) => openWatch(request, context, token));
  registerEventStream(api, context, changesRoute, (request, token) => openChanges(request, context, token));
}

async function openWatch(request: DataRequest, context: DataContext, token: string | undefined): Promise<EventFeed> {
  const asked = validate(watchQuery, request.req.query());
  const { key, prefix = key ?? '', from, counters, collections } = asked;
  if (key !== undefined && asked.prefix !== undefined) throw badRequest('Give prefix or key, not both.');
  const wanted = Buffer.from(prefix === '' ? '' : keyOf({ key: prefix }, asked));
  const watch = (await getDataKeys(context, callerOf(request, asked))).watch({
    prefix: wanted,
    from: request.req.header('Last-Event-ID') || from,
    counters: counters === 'true',
    collections: collections === 'true',
    holdCalls: false,
  });
  const feed = streamWatchBatches(context, watch, { exchange: request.env?.outgoing, token });
  const isWanted = ({ keyBytes }: WatchEvent | CollectionEvent): boolean =>
    key === undefined || (keyBytes?.length ?? wanted.length) === wanted.length;
  const next = async (): Promise<string | undefined> => {
    const { done, value } = await feed.next();
    if (done) return undefined;
    const events = value.filter(isWanted).map((event) => eventText(event.kind, event.token, jsonOfEvent(event)));
    // An id without data fires no event, but an EventSource sends it when it reconnects.
    return `${events.join('')}id: ${watch.token}\n\n`;
  };
  return { next, end: () => watch.return() };
}

async function openChanges(request: DataRequest, context: DataContext, token: string | undefined): Promise<EventFeed> {
  const asked = validate(changesQuery, request.req.query());
  const db = await getDataClient(context, request.get('principal'));
  const changes = db.space(keyOf({ key: asked.space }, asked)).changes({
    prefix: asked.prefix && keyOf({ key: asked.prefix }, asked),
    since: request.req.header('Last-Event-ID') || asked.since,
    live: asked.live !== 'false',
    values: asked.values !== 'false',
  });
  const feed = streamChanges(context, changes, { exchange: request.env?.outgoing, token });
  const next = async (): Promise<string | undefined> => {
    const { done, value } = await feed.next();
    return done ? undefined : eventText('changes', value.token, jsonOfChanges(value));
  };
  return { next, end: () => changes.return() };
}

function eventText(name: string, id: string, data: object): string {
  return `event: ${name}\nid: ${id}\ndata: ${JSON.stringify(data)}\n\n`;
}
