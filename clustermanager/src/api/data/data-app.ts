import { universalServerRequestFromFetch, universalServerResponseToFetch } from '@connectrpc/connect/protocol';
import type { MiddlewareHandler } from 'hono';
import type { DataContext } from '../../data/data-context.js';
import { createCalls } from '../../grpc/calls.js';
import type { Api, ApiEnvironment } from '../environment.js';
import { authenticate, checkUnambiguous, DATA_ROLES } from '../guards.js';
import { newApi } from '../route-parts.js';
import { registerAdd } from './add.js';
import { registerBatch } from './batch.js';
import { registerCommands } from './commands.js';
import { registerDataCounters } from './counters.js';
import { registerIndexes } from './indexes.js';
import { registerJobs } from './jobs.js';
import { registerKeyList } from './key-list.js';
import { registerKv } from './kv.js';
import { registerQuorumGet } from './quorum-get.js';
import { registerRange } from './range.js';
import { registerShorthandRoutes } from './shorthand.js';
import { registerSpaces } from './spaces.js';
import { rejectConditionalHeaders } from './versions.js';
import { registerWatch, STREAM_PATHS } from './watch.js';

/**
 * Adds the data routes. Each runs the middleware `before`, then the guard that authenticates and validates the request.
 * The guarded paths are taken from the routes themselves, so that none can be forgotten.
 */
export function addDataRoutes(
  app: Api,
  context: DataContext,
  before: readonly MiddlewareHandler<ApiEnvironment>[],
): void {
  const data = newApi();
  registerKv(data, context);
  registerAdd(data, context);
  registerDataCounters(data, context);
  registerQuorumGet(data, context);
  registerKeyList(data, context);
  registerRange(data, context);
  registerBatch(data, context);
  registerSpaces(data, context);
  registerIndexes(data, context);
  registerJobs(data, context);
  registerShorthandRoutes(data, context);
  const commands = newApi();
  registerCommands(commands, context);
  for (const [routes, kind] of [
    [data, 'data'],
    [commands, 'commands'],
  ] as const) {
    const guard: MiddlewareHandler<ApiEnvironment> = async (request, next) => {
      request.set('kind', kind);
      await authenticate(request, context, DATA_ROLES);
      checkUnambiguous(request);
      if (request.req.method === 'POST' || request.req.path === '/delete')
        rejectConditionalHeaders(request.req.raw.headers);
      return next();
    };
    const places = new Map(routes.routes.map(({ method, path }) => [`${method} ${path}`, { method, path }]));
    for (const path of new Set(routes.routes.map(({ path }) => path))) app.use(path, ...before);
    for (const { method, path } of places.values()) app.on(method, path, guard);
    app.route('/', routes);
  }
  for (const path of STREAM_PATHS) app.use(path, ...before);
  registerWatch(app, context);
}

/** Serves the gRPC calls over HTTP/1.1, as gRPC-web (for browsers) and Connect. `before` is middleware for each. */
export function addGrpcWebRoutes(
  app: Api,
  context: DataContext,
  before: readonly MiddlewareHandler<ApiEnvironment>[],
): void {
  for (const [path, call] of createCalls(context, { grpc: false })) {
    app.use(path, ...before);
    app.post(path, async (request) => {
      const asked = universalServerRequestFromFetch(request.req.raw, { httpVersion: '1.1' });
      return universalServerResponseToFetch(await call(asked, request.env?.outgoing));
    });
  }
}
