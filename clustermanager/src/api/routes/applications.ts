import { applicationLimitWarnings, keyIdOfApplication, Removal, summarizeApplication } from '@memdb/protocol';
import type { Context } from 'hono';
import { newestApplications } from '../../cluster/applications.js';
import { isUnresponsive } from '../../cluster/kill-node.js';
import { whyStillRemoving } from '../../cluster/under-way.js';
import type { ManagerContext } from '../../context.js';
import type { ApplicationActions } from '../../options.js';
import {
  applicationAccessSchema,
  applicationChangeBody,
  applicationParameter,
  applicationSchema,
  applicationsSchema,
  newApplicationBody,
} from '../../requests/application-schemas.js';
import { senderOf } from '../../requests/idempotency.js';
import { ApiError, badRequest, throwAsUnknown } from '../../requests/problem.js';
import { idempotencyHeader } from '../../requests/schemas.js';
import { runAction } from '../action.js';
import type { Api, ApiEnvironment } from '../environment.js';
import { jsonBody, noBody, noQuery, responses, route } from '../route-parts.js';

const STATUSES: ReadonlyMap<unknown, 404 | 409 | 503> = new Map([
  ['not-found', 404],
  ['name-in-use', 409],
  ['no-free-databases', 409],
  ['database-in-use', 409],
  ['does-not-fit', 409],
  ['no-root-secret', 409],
  ['not-rotating', 409],
  ['already-rotating', 409],
  ['nodes-missing', 503],
]);

const common = { query: noQuery, headers: idempotencyHeader };

const listRoute = route({
  method: 'get',
  path: '/applications',
  operationId: 'listApplications',
  summary: 'The applications',
  responses: responses(applicationsSchema, 'state, memory and limit of each'),
});

const createRoute = route({
  method: 'post',
  path: '/applications',
  operationId: 'createApplication',
  summary: 'Make an application',
  request: { ...common, body: jsonBody(newApplicationBody) },
  responses: responses(applicationAccessSchema, 'the application, with its URLs'),
});

const setRoute = route({
  method: 'patch',
  path: '/applications/{name}',
  operationId: 'setApplication',
  summary: 'Change its limit, its eviction or the number of its databases',
  request: { ...common, params: applicationParameter, body: jsonBody(applicationChangeBody) },
  responses: responses(applicationSchema, 'the application'),
});

const WITHOUT_BODY = [
  ['show', 'get', '', 'Its state and its URLs', applicationAccessSchema],
  ['rotate', 'post', '/rotate', 'Issue a second secret; refused during a rotation', applicationAccessSchema],
  ['finishRotation', 'post', '/rotate/finish', 'End the earlier secret', applicationSchema],
  ['remove', 'delete', '', 'Revoke its secrets; the nodes then delete its data', applicationSchema],
] as const;

export function registerApplications(api: Api, context: ManagerContext): void {
  const { options, link, watcher } = context;
  const run = async (
    request: Context<ApiEnvironment>,
    verb: string,
    application: string,
    work: (actions: ApplicationActions) => Promise<object>,
  ): Promise<never> => {
    const act = async (): Promise<object> => {
      if (options.applications === undefined)
        throw new ApiError(409, 'not-supported', 'This manager does not change applications.');
      if (watcher.nodes.every(isUnresponsive)) throw new ApiError(503, 'unavailable', 'No node answers.');
      const result = await work(options.applications.actionsOf(link.open))
        // A change also reads, before and after it is decided.
        .catch(verb === 'show' ? undefined : throwAsUnknown)
        .catch(throwAsProblem);
      // A poll that was under way may be older than the change.
      await watcher.poll();
      await watcher.poll();
      return result;
    };
    return (await runAction(request, context, { name: `application-${verb}`, fields: { application }, act })) as never;
  };
  api.openapi(listRoute, (request) => {
    if (watcher.topology === undefined)
      throw new ApiError(503, 'unavailable', `No node has answered yet: ${link.lastError}`);
    const report = newestApplications(watcher.nodes);
    const applications =
      report?.all.map((one) => ({
        ...summarizeApplication(one, report),
        firstDatabase: one.first,
        ...(one.salts.length > 1 && { earlierKeyId: keyIdOfApplication(one.name, one.salts[0] as string) }),
        ...(one.removal !== Removal.none && { reason: whyStillRemoving(one, watcher.nodes) }),
      })) ?? [];
    const own = request.get('principal').application;
    if (own !== undefined)
      return request.json({ applications: applications.filter(({ name }) => name === own), warnings: [] }, 200);
    const warnings = watcher.nodes.flatMap(({ number, status }) =>
      status?.applications?.warning ? `node ${number}: ${status.applications.warning}` : [],
    );
    warnings.push(...applicationLimitWarnings(report === undefined ? [] : [report]).values());
    return request.json({ applications, warnings }, 200);
  });
  api.openapi(createRoute, (request) => {
    const { name, ...settings } = request.req.valid('json');
    return run(request, 'create', name, (actions) => actions.create(name, settings));
  });
  api.openapi(setRoute, (request) => {
    const { name } = request.req.valid('param');
    return run(request, 'set', name, (actions) => actions.set(name, request.req.valid('json')));
  });
  for (const [verb, method, suffix, summary, schema] of WITHOUT_BODY) {
    const actionRoute = route({
      method,
      path: `/applications/{name}${suffix}`,
      operationId: verb === 'finishRotation' ? verb : `${verb}Application`,
      summary,
      middleware: noBody,
      request: { ...common, params: applicationParameter },
      responses: responses(schema, 'the application'),
    });
    api.openapi(actionRoute, (request) => {
      const { name } = request.req.valid('param');
      const key = request.req.header('Idempotency-Key');
      const requestId = key && JSON.stringify([senderOf(request.get('principal')), key]);
      return run(request, verb, name, (actions) =>
        verb === 'rotate' ? actions.rotate(name, requestId) : actions[verb](name),
      );
    });
  }
}

function throwAsProblem(error: Error & { readonly code?: string }): never {
  const status = STATUSES.get(error.code);
  if (error.code === 'usage') throw badRequest(error.message);
  throw status === undefined ? error : new ApiError(status, error.code as string, error.message);
}
