import { MemDbError } from '@memdb/client';
import { RateLimit } from '../../auth/rate-limit.js';
import { isSession } from '../../auth/sessions.js';
import { bearerToken } from '../../auth/tokens.js';
import type { ManagerContext } from '../../context.js';
import { awaitSecrets, invalidTokenError } from '../../data/admission.js';
import { LOGIN_ADDRESSES_MAX, LOGOUT_REFILL_MS, LOGOUTS_MAX } from '../../limits.js';
import { senderOf } from '../../requests/idempotency.js';
import { ApiError, badRequest } from '../../requests/problem.js';
import type { Api } from '../environment.js';
import { actorOf } from '../guards.js';
import { emptyResponse, failures, noBody, route } from '../route-parts.js';

const logoutRoute = route({
  method: 'post',
  path: '/logout',
  operationId: 'logout',
  summary: 'Ends the bearer token of this request at every manager, with its live feeds and watches',
  middleware: noBody,
  responses: { 204: emptyResponse, ...failures },
});

/** Registers the route that ends a token of any role. It takes one that has ended already, so that a logout can be repeated. */
export function registerLogout(api: Api, context: ManagerContext): void {
  const { tokens, sessions, world, audit } = context;
  // The records of logouts belong to no application, so this bounds the memory that a sender takes from the others.
  const limit = new RateLimit({ burst: LOGOUTS_MAX, refillMs: LOGOUT_REFILL_MS, sourcesMax: LOGIN_ADDRESSES_MAX });
  api.openapi(logoutRoute, async (request) => {
    const token = bearerToken(request.req.header('Authorization'));
    if (tokens.verify(token, world.wallMs()) === undefined) await awaitSecrets(token, context);
    const principal = tokens.verify(token, world.wallMs());
    if (principal === undefined) throw invalidTokenError();
    if (!isSession(principal))
      throw badRequest('A fixed token cannot log out. To end it, change its file at every manager.');
    if (sessions.current(token) !== undefined) {
      const sender = `${principal.role} ${senderOf(principal)}`;
      if (limit.waitMs(sender, world.monotonicMs()) > 0)
        throw new ApiError(503, 'overloaded', 'This access key logs out too often; use each token for many requests.');
      limit.recordFailure(sender, world.monotonicMs());
      audit.noteSession(actorOf(request, principal), 'logout');
    }
    try {
      await sessions.end(principal);
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      const state =
        'The session has ended at this manager, but other managers may accept it until the cluster has stored that';
      throw new MemDbError('unavailable', `${state}: ${error.message}`, { outcome: 'unknown', retryable: true });
    }
    return request.body(null, 204);
  });
}
