import type { RouteConfig } from '@hono/zod-openapi';
import { bearerToken } from '../../auth/tokens.js';
import { principalOf } from '../../data/admission.js';
import type { DataContext } from '../../data/data-context.js';
import { WATCH_HEADERS_DELAY_MS_MAX } from '../../limits.js';
import { type World, waitFor } from '../../platform/world.js';
import { ApiError, dataProblemOf } from '../../requests/problem.js';
import type { Api, DataRequest } from '../environment.js';
import { checkUnambiguous } from '../guards.js';
import { NO_STORE_HEADERS } from './values.js';

/** The text of server-sent events. */
export interface EventFeed {
  /** Undefined at the end. */
  next(): Promise<string | undefined>;
  end(): Promise<unknown>;
}

/** Response headers for server-sent events. They tell proxies to forward each event without buffering. */
const HEADERS = { ...NO_STORE_HEADERS, 'Content-Type': 'text/event-stream; charset=utf-8', 'X-Accel-Buffering': 'no' };
const RETRY_PREAMBLE = 'retry: 1000\n\n';
/** A proxy ends a stream that is silent for long, so a comment follows after this time. */
export const SILENCE_MS_MAX = 14_000;

/** Registers a route for server-sent events. It does its own authentication, because only such routes accept a bearer token in the URL. */
export function registerEventStream(
  api: Api,
  context: DataContext,
  route: RouteConfig,
  open: (request: DataRequest, token: string | undefined) => Promise<EventFeed>,
): void {
  api.openAPIRegistry.registerPath(route);
  api.get(route.path, async (request) => {
    request.set('kind', 'data');
    const token = await authenticateWatch(request, context);
    try {
      checkUnambiguous(request);
      const feed = await open(request, token);
      if (request.req.method === 'HEAD') return feed.end().then(() => new Response(null, { headers: HEADERS }));
      const first = feed.next();
      // A feed that the cluster refuses at once fails here. If it is unreachable, respond 200 and keep waiting.
      await waitFor(context.world, first, WATCH_HEADERS_DELAY_MS_MAX);
      return new Response(createEventStream(context.world, first, feed), { headers: HEADERS });
    } catch (error) {
      // An EventSource reconnects after the end of a stream, but never after a status other than 200.
      if (dataProblemOf(error).problem.status !== 503) throw error;
      return new Response(RETRY_PREAMBLE + formatFailureEvent(error), { headers: HEADERS });
    }
  });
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
  const advice =
    '?token= takes a bearer token for data. The token of an event goes into ?from= of a watch, and ?since= of changes.';
  throw principal === undefined
    ? new ApiError(401, 'not-authenticated', advice)
    : new ApiError(403, 'not-permitted', advice);
}

function formatFailureEvent(error: unknown): string {
  return `event: failure\ndata: ${JSON.stringify(dataProblemOf(error).problem)}\n\n`;
}

/** A stream that asks for more events only when the client has read the previous ones. */
function createEventStream(
  world: World,
  first: Promise<string | undefined>,
  feed: EventFeed,
): ReadableStream<Uint8Array> {
  type Controller = ReadableStreamDefaultController<Uint8Array>;
  let asked: typeof first | undefined = first;
  let isCancelled = false;
  let stopKeepingAlive = (): void => {};
  const keepAlive = (controller: Controller): void => {
    stopKeepingAlive = world.after(SILENCE_MS_MAX, () => {
      if (controller.desiredSize === 0) controller.enqueue(Buffer.from(':\n\n'));
      keepAlive(controller);
    });
  };
  const source = {
    start: (controller: Controller) => controller.enqueue(Buffer.from(RETRY_PREAMBLE)),
    pull: async (controller: Controller): Promise<void> => {
      let isLast = false;
      keepAlive(controller);
      const text = await (asked ?? feed.next()).catch((error: unknown) => {
        isLast = true;
        return formatFailureEvent(error);
      });
      stopKeepingAlive();
      asked = undefined;
      if (isCancelled) return;
      if (text !== undefined) controller.enqueue(Buffer.from(text));
      if (text === undefined || isLast) controller.close();
    },
    cancel: async (): Promise<void> => {
      isCancelled = true;
      stopKeepingAlive();
      await feed.end();
    },
  };
  return new ReadableStream(source, { highWaterMark: 0 });
}
