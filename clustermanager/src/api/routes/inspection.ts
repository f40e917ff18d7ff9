import type { z } from '@hono/zod-openapi';
import {
  type ClusterUsage,
  clusterActivity,
  clusterConnections,
  clusterSlowRequests,
  clusterUsage,
  inParallel,
  joinUsage,
  type ShownKey,
  type UsageOptions,
} from '@memdb/client/tools';
import type { Principal } from '../../auth/tokens.js';
import { Owners } from '../../cluster/owners.js';
import type { ManagerContext } from '../../context.js';
import {
  activitySchema,
  connectionParameters,
  connectionsSchema,
  disconnectedSchema,
  reportQuery,
  slowRequestsSchema,
  usageQuery,
  usageSchema,
} from '../../requests/inspection-schemas.js';
import { ApiError } from '../../requests/problem.js';
import { idempotencyHeader } from '../../requests/schemas.js';
import { runAction } from '../action.js';
import type { Api } from '../environment.js';
import { prefixOf, requireApplication } from '../key-place.js';
import { asJson, noBody, noQuery, responses, route } from '../route-parts.js';
import { requireNode } from './nodes.js';

/** A node that does not answer within this time is named as missing. */
export const REPORT_TIMEOUT = { timeoutMs: 1500 };
/** Each report of usage reads all keys, so only this many run at a time. */
const USAGE_REPORTS_MAX = 4;

const usageRoute = route({
  method: 'get',
  path: '/usage',
  operationId: 'getUsage',
  summary: 'What takes the memory: by prefix, and the largest keys',
  request: { query: usageQuery },
  responses: responses(usageSchema, 'the sizes on one replica'),
});

const activityRoute = route({
  method: 'get',
  path: '/activity',
  operationId: 'getActivity',
  summary: 'What takes the time: the hottest keys, and operations and errors by client key',
  request: { query: reportQuery },
  responses: responses(activitySchema, 'the rates of the last five to ten seconds'),
});

const slowRequestsRoute = route({
  method: 'get',
  path: '/slow-requests',
  operationId: 'listSlowRequests',
  summary: 'The latest slow requests with key, client and stages',
  request: { query: reportQuery },
  responses: responses(slowRequestsSchema, 'the newest first'),
});

const connectionsRoute = route({
  method: 'get',
  path: '/connections',
  operationId: 'listConnections',
  summary: 'Who is connected to the nodes',
  request: { query: reportQuery },
  responses: responses(connectionsSchema, 'by client key'),
});

const disconnectRoute = route({
  method: 'delete',
  path: '/nodes/{id}/connections/{address}',
  operationId: 'closeConnection',
  summary: 'Closes the connection of a client at once; the client may connect again',
  middleware: noBody,
  request: { params: connectionParameters, query: noQuery, headers: idempotencyHeader },
  responses: responses(disconnectedSchema, 'it is closed'),
});

export function registerInspection(api: Api, context: ManagerContext): void {
  const { link } = context;
  const runningUsage = new Map<string, Promise<ClusterUsage>>();
  api.openapi(usageRoute, async (request) => {
    const query = request.req.valid('query');
    const parts = partsOfUsage(context, query);
    const id = JSON.stringify(parts);
    let usage = runningUsage.get(id);
    if (usage === undefined) {
      if (runningUsage.size >= USAGE_REPORTS_MAX)
        throw new ApiError(503, 'overloaded', `${USAGE_REPORTS_MAX} reports of usage are running; ask again soon.`);
      usage = inParallel(parts, 1, (part) => clusterUsage(link.open, part))
        .then((all) => all.reduce(joinUsage))
        .finally(() => runningUsage.delete(id));
      runningUsage.set(id, usage);
    }
    const report = await usage;
    const owners = new Owners(context.watcher.nodes);
    return request.json(
      { ...report, prefixes: owners.withStores(report.prefixes), largest: owners.withStores(report.largest) },
      200,
    );
  });
  api.openapi(activityRoute, async (request) => {
    const { application } = request.req.valid('query');
    const owners = new Owners(context.watcher.nodes);
    const scope =
      application === undefined
        ? undefined
        : {
            name: requireApplication(context, application).name,
            hasKey: (key: ShownKey) => owners.storeOf(key).application === application,
            hasClientKey: (clientKey: string) => owners.presentOrFormerApplicationOf(clientKey) === application,
          };
    const report = await clusterActivity(link.open, REPORT_TIMEOUT, scope);
    const rowOf = (keyId: string) => (scope === undefined ? keyId : scope.hasClientKey(keyId) ? scope.name : undefined);
    const clients = context.refusedLogins.addTo(report.clients, rowOf).map((one) => ({
      ...one,
      application: application ?? owners.presentOrFormerApplicationOf(one.clientKey),
    }));
    return request.json(asJson({ ...report, keys: owners.withStores(report.keys), clients }), 200);
  });
  api.openapi(slowRequestsRoute, async (request) => {
    const report = await clusterSlowRequests(link.open, REPORT_TIMEOUT);
    const requests = byApplication(
      context,
      report.requests,
      request.req.valid('query').application,
      request.get('principal'),
    );
    return request.json(asJson({ ...report, requests }), 200);
  });
  api.openapi(connectionsRoute, async (request) => {
    const report = await clusterConnections(link.open, REPORT_TIMEOUT);
    const connections = byApplication(
      context,
      report.connections,
      request.req.valid('query').application,
      request.get('principal'),
    );
    return request.json({ ...report, connections }, 200);
  });
  api.openapi(disconnectRoute, async (request) => {
    const { id, address } = request.req.valid('param');
    return (await runAction(request, context, () => {
      const node = requireNode(context, id).number;
      const act = async (): Promise<object> => {
        if (await link.open.admin.disconnect(node, address)) return { node, address };
        throw new ApiError(404, 'not-found', `Node ${node} has no connection from ${address}.`);
      };
      return { name: 'disconnect', node, fields: { client: address }, act };
    })) as never;
  });
}

/** An application's name alone means both of its stores. */
function partsOfUsage(context: ManagerContext, query: z.infer<typeof usageQuery>): UsageOptions[] {
  const partOf = (database: string | undefined): UsageOptions => {
    const place = prefixOf(context, { ...query, database });
    return { database: place.database, prefix: place.name };
  };
  if (query.database !== undefined || query.store === 'main') return [partOf(query.database)];
  if (query.application === undefined) return [{ prefix: prefixOf(context, query).name }];
  const ofRedis = Array.from({ length: requireApplication(context, query.application).count }, (_, at) =>
    partOf(`${at}`),
  );
  return query.store === 'redis' ? ofRedis : [partOf(undefined), ...ofRedis];
}

/**
 * Names the application whose access key or data each row uses, and keeps only those of `wanted` if that is given. The
 * session of an application gets only the rows of its own secrets, since the others name a foreign access key.
 */
function byApplication<Row extends { readonly clientKey: string; readonly database?: number }>(
  context: ManagerContext,
  rows: readonly Row[],
  wanted: string | undefined,
  { application: own }: Principal,
): Row[] {
  if (wanted !== undefined) requireApplication(context, wanted);
  const owners = new Owners(context.watcher.nodes);
  return rows
    .filter(({ clientKey }) => own === undefined || owners.applicationOf(clientKey) === own)
    .map((row) => ({
      ...row,
      application: owners.applicationOf(row.clientKey),
      ...owners.storeOf({ database: 0, ...row }),
    }))
    .filter(({ application }) => wanted === undefined || application === wanted);
}
