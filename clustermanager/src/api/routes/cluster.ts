import { describeDatabases } from '../../cluster/databases.js';
import { describeCluster, describeRing } from '../../cluster/describe.js';
import type { ManagerContext } from '../../context.js';
import { POLL_MS } from '../../limits.js';
import { databasesSchema } from '../../requests/database-schemas.js';
import { reportQuery } from '../../requests/inspection-schemas.js';
import { ApiError } from '../../requests/problem.js';
import { clusterSchema, eventsSchema, ringSchema, summarySchema } from '../../requests/schemas.js';
import type { Api } from '../environment.js';
import { requireApplication } from '../key-place.js';
import { asJson, responses, route } from '../route-parts.js';

const clusterRoute = route({
  method: 'get',
  path: '/cluster',
  operationId: 'getCluster',
  summary: 'How the cluster is',
  responses: responses(clusterSchema, 'name, epoch, sizes, health, pending change'),
});

const ringRoute = route({
  method: 'get',
  path: '/ring',
  operationId: 'getRing',
  summary: 'Who owns what',
  responses: responses(ringSchema, 'partitions and their preference lists'),
});

const databasesRoute = route({
  method: 'get',
  path: '/databases',
  operationId: 'listDatabases',
  summary: 'The Redis databases that have keys, commands or a limit',
  request: { query: reportQuery },
  responses: responses(databasesSchema, 'keys, memory, limit, eviction, proposer, replicas and load of each'),
});

const summary = route({
  method: 'get',
  path: '/metrics/summary',
  operationId: 'getMetricsSummary',
  summary: 'What the charts draw: the last five minutes',
  responses: responses(summarySchema, 'a sample each second'),
});

const events = route({
  method: 'get',
  path: '/events',
  operationId: 'listEvents',
  summary: 'What happened lately',
  responses: responses(eventsSchema, 'the last events, oldest first'),
});

export function registerCluster(api: Api, manager: ManagerContext): void {
  const { options, world, link, watcher, events: log } = manager;
  const noAnswer = (): ApiError => new ApiError(503, 'unavailable', `No node has answered yet: ${link.lastError}`);
  api.openapi(clusterRoute, (context) => {
    const facts = { name: options.clusterName, lastError: link.lastError, nowMs: world.wallMs() };
    return context.json(describeCluster(watcher, facts), 200);
  });
  api.openapi(ringRoute, (context) => {
    const described = describeRing(watcher);
    if (described === undefined) throw noAnswer();
    return context.json(described, 200);
  });
  api.openapi(databasesRoute, (context) => {
    if (watcher.topology === undefined) throw noAnswer();
    const wanted = context.get('principal').application ?? context.req.valid('query').application;
    if (wanted !== undefined) requireApplication(manager, wanted);
    const report = describeDatabases(watcher.nodes);
    const databases = report.databases.filter(({ application }) => wanted === undefined || application === wanted);
    return context.json({ ...report, databases }, 200);
  });
  api.openapi(summary, (context) => {
    const samples = watcher.rates.samples.map((sample) => ({ ...sample, nodes: { ...sample.nodes } }));
    return context.json({ intervalMs: POLL_MS, samples }, 200);
  });
  api.openapi(events, (context) => context.json(asJson({ cursor: log.cursor, events: [...log.recent] }), 200));
}
