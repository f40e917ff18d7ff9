import type { ManagerContext } from '../../context.js';
import { idempotencyHeader, resolveSchema, settlementSchema } from '../../requests/schemas.js';
import { runAction } from '../action.js';
import type { Api } from '../environment.js';
import { jsonBody, noQuery, responses, route } from '../route-parts.js';

const resolveOperationRoute = route({
  method: 'post',
  path: '/operations/resolve',
  operationId: 'resolveOperation',
  summary:
    'What became of a cas or a serial add whose outcome was unknown; not-applied is final: no delayed retry has an effect',
  request: { query: noQuery, headers: idempotencyHeader, body: jsonBody(resolveSchema) },
  responses: responses(settlementSchema, 'what became of it'),
});

/** Registers the route that reports whether a serial (Paxos) operation with a lost answer was applied. */
export function registerOperations(api: Api, context: ManagerContext): void {
  api.openapi(resolveOperationRoute, async (request) => {
    const { operationId } = request.req.valid('json');
    const act = async (): Promise<object> => {
      return { operationId, settlement: await context.link.open.resolve(operationId) };
    };
    return (await runAction(request, context, { name: 'resolve', act })) as never;
  });
}
