import { cors as connectCors } from '@connectrpc/connect';
import type { HonoRequest } from 'hono';
import { cors } from 'hono/cors';
import type { ManagerContext } from '../context.js';
import { notPermittedError } from '../data/admission.js';
import type { DataContext } from '../data/data-context.js';
import { BODY_BYTES_MAX, VALUE_BODY_BYTES_MAX } from '../limits.js';
import type { StaticFiles } from '../platform/static-files.js';
import { JSON_LIMITS } from '../requests/json-text.js';
import { ApiError } from '../requests/problem.js';
import { respondWithProblem } from './answer-problem.js';
import { parseJsonBody } from './data/bodies.js';
import { addDataRoutes, addGrpcWebRoutes } from './data/data-app.js';
import { answerPlainGet } from './data/plain-get.js';
import { rejectConditionalHeaders } from './data/versions.js';
import type { Api, ApiEnvironment } from './environment.js';
import { authenticate, checkUnambiguous, limitBody } from './guards.js';
import { mayUseRoute } from './route-access.js';
import { newApi } from './route-parts.js';
import { registerApplicationData } from './routes/application-data.js';
import { registerApplications } from './routes/applications.js';
import { registerCluster } from './routes/cluster.js';
import { registerCompaction } from './routes/compaction.js';
import { registerCounters } from './routes/counters.js';
import { registerIndexes } from './routes/indexes.js';
import { registerInspection } from './routes/inspection.js';
import { registerJobs } from './routes/jobs.js';
import { registerKeyBrowser } from './routes/key-browser.js';
import { registerKeys } from './routes/keys.js';
import { registerLogin } from './routes/login.js';
import { registerLogout } from './routes/logout.js';
import { registerNodes } from './routes/nodes.js';
import { registerOperations } from './routes/operations.js';
import { registerReconfigurations } from './routes/reconfigurations.js';

const ADMIN_API_PREFIX = '/api/v1';

/** Returns the function that answers and counts the HTTP/1.1 requests of the manager. */
export function createAnswer(
  context: ManagerContext,
  data: DataContext,
  files: StaticFiles,
): (request: Request, environment: ApiEnvironment['Bindings']) => Promise<Response> {
  const app = createApp(context, data, files);
  const classes = new Map<number, { value: number }>();
  for (const status of [2, 3, 4, 5]) {
    const labels = { status: `${status}xx` };
    classes.set(status, context.options.telemetry.counter('manager_requests_total', 'HTTP requests answered.', labels));
  }
  return async (request, environment) => {
    const response = await (answerPlainGet(request, environment, data) ?? app.fetch(request, environment));
    const counter = classes.get(Math.floor(response.status / 100));
    if (counter !== undefined) counter.value++;
    return response;
  };
}

/** Builds the app with all HTTP/1.1 routes of the manager. */
export function createApp(context: ManagerContext, data: DataContext, files: StaticFiles): Api {
  const { options } = context;
  const app = newApi();
  app.onError((error, request) => respondWithProblem(request, error));
  app.notFound((request) => respondWithProblem(request, noRouteError(request.req, app, files)));
  const origin = [...options.corsOrigins];
  // The data routes come before the security headers, since they serve no pages and set their own headers.
  const exposeHeaders = ['ETag', 'Location', 'Retry-After', ...connectCors.exposedHeaders];
  const before = origin.length === 0 ? [] : [cors({ origin, exposeHeaders })];
  addDataRoutes(app, data, before);
  addGrpcWebRoutes(app, data, before);
  app.use('*', async (request, next) => {
    await next();
    for (const [name, value] of SECURITY_HEADERS) request.res.headers.set(name, value);
  });
  if (origin.length > 0) {
    app.use(
      `${ADMIN_API_PREFIX}/*`,
      cors({ origin, allowHeaders: ['Authorization', 'Content-Type', 'Idempotency-Key'] }),
    );
  }
  app.route(ADMIN_API_PREFIX, createApi(context));
  serveOpenApiDocument(app, options.version);
  app.get('/livez', (request) => request.text('ok\n'));
  for (const path of ['/readyz', '/health']) {
    app.get(path, (request) => {
      const reason = context.stopping.aborted ? 'this manager is stopping' : context.readiness.reason();
      return reason === undefined ? request.text('ok\n') : request.text(`${reason}\n`, 503);
    });
  }
  app.get('/metrics', async (request) => {
    const text = await options.telemetry.metricsText();
    return request.body(text, 200, { 'Content-Type': 'text/plain; version=0.0.4; charset=utf-8' });
  });
  app.get('*', (request) => {
    const file = files.find(request.req.path);
    if (file === undefined) throw noRouteError(request.req, app, files);
    if (request.req.header('If-None-Match') === file.headers.ETag) return request.body(null, 304, file.headers);
    return request.body(file.bytes, 200, file.headers);
  });
  return app;
}

function createApi(context: ManagerContext): Api {
  const api = newApi();
  const limitValue = limitBody(VALUE_BODY_BYTES_MAX);
  const limitOther = limitBody(BODY_BYTES_MAX);
  api.use('*', async (request, next) => {
    const { method, path, raw } = request.req;
    request.header('Cache-Control', 'no-store');
    const ownPath = path.slice(ADMIN_API_PREFIX.length);
    if (ownPath !== '/login' && ownPath !== '/logout') {
      await authenticate(request, context);
      const principal = request.get('principal');
      if (!mayUseRoute(principal, request.req, ownPath)) throw notPermittedError(principal);
    }
    checkUnambiguous(request);
    if (method !== 'GET' && method !== 'HEAD') rejectConditionalHeaders(raw.headers);
    return (path.startsWith(`${ADMIN_API_PREFIX}/keys/`) ? limitValue : limitOther)(request, async () => {
      if (/json/i.test(request.req.header('Content-Type') ?? '')) await parseJsonBody(request, JSON_LIMITS.fields);
      await next();
    });
  });
  registerLogin(api, context);
  registerLogout(api, context);
  registerCluster(api, context);
  registerApplications(api, context);
  registerApplicationData(api, context);
  registerNodes(api, context);
  registerKeys(api, context);
  registerKeyBrowser(api, context);
  registerIndexes(api, context);
  registerJobs(api, context);
  registerInspection(api, context);
  registerCounters(api, context);
  registerOperations(api, context);
  registerCompaction(api, context);
  registerReconfigurations(api, context);
  return api;
}

const SECURITY_HEADERS: readonly (readonly [string, string])[] = [
  [
    'Content-Security-Policy',
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  ],
  ['X-Content-Type-Options', 'nosniff'],
  ['Referrer-Policy', 'no-referrer'],
  ['X-Frame-Options', 'DENY'],
  ['Cross-Origin-Opener-Policy', 'same-origin'],
  ['Cross-Origin-Resource-Policy', 'same-origin'],
];

/** Serves the OpenAPI 3.1 document of all routes registered so far at `/openapi.json`. */
export function serveOpenApiDocument(app: Api, version: string): void {
  app.openAPIRegistry.registerComponent('securitySchemes', 'bearer', { type: 'http', scheme: 'bearer' });
  const document = app.getOpenAPI31Document({
    openapi: '3.1.0',
    info: {
      title: 'MemDB cluster manager',
      version,
      license: { name: 'MIT' },
      description: 'Operates a MemDB cluster. Errors are problem+json with the codes of the wire protocol.',
    },
    servers: [{ url: '/', description: 'the manager that serves this document' }],
  });
  // Routes match keys, which may contain slashes, and database numbers with patterns. OpenAPI allows none in a path.
  const paths = Object.entries(document.paths ?? {}).map(([path, item]) => [
    path.replace(/\{(\w+)\{.+?\}\}/, '{$1}'),
    item,
  ]);
  app.get('/openapi.json', (request) => request.json({ ...document, paths: Object.fromEntries(paths) }));
}

/** The error for a request without a route: 404, or 405 with an `Allow` header if only the method is wrong. */
export function noRouteError({ method, path }: HonoRequest, { routes }: Api, files: StaticFiles): ApiError {
  const allowed = new Set(files.find(path) === undefined ? [] : ['GET']);
  for (const route of routes) if (isHandler(route) && routePathRegExp(route.path).test(path)) allowed.add(route.method);
  if (allowed.size === 0) return new ApiError(404, 'not-found', `There is nothing at ${path}.`);
  // Every GET route also answers HEAD.
  if (allowed.has('GET')) allowed.add('HEAD');
  const methods = [...allowed].sort().join(', ');
  return new ApiError(405, 'method-not-allowed', `${path} takes ${methods}, not ${method}.`, { Allow: methods });
}

/** Whether a route is a real endpoint, rather than middleware or the catch-all route of the dashboard's files. */
function isHandler({ method, path }: Api['routes'][number]): boolean {
  return method !== 'ALL' && path !== '/*';
}

/** A regular expression for the paths of a route such as `/nodes/:id` or `/kv/:key{[^]+}`. */
function routePathRegExp(route: string): RegExp {
  return new RegExp(`^${route.replace(/:\w+(?:\{(.+?)\})?/g, (_all, given = '[^/]+') => given)}$`);
}
