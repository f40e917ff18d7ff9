import { bearerToken, claimsApplication, type Principal, type TokenRole } from '../auth/tokens.js';
import type { ManagerContext } from '../context.js';
import { ApiError } from '../requests/problem.js';

type Admitting = Pick<ManagerContext, 'sessions' | 'watcher'>;

/**
 * Authenticates a request and returns its sender. Rejects unless its bearer token has one of `roles`, if those are given. Cookies
 * are never accepted, since a browser would add them to the requests of other web pages too.
 */
export async function principalOf(
  authorization: string | undefined,
  context: Admitting,
  roles?: readonly TokenRole[],
): Promise<Principal> {
  const token = bearerToken(authorization);
  const principal = await context.sessions.admit(token);
  if (principal === undefined) throw invalidTokenError(token, context);
  if (roles?.includes(principal.role) === false) throw notPermittedError(principal);
  return principal;
}

export function invalidTokenError(token: string | undefined, { watcher }: Admitting): ApiError {
  // The secrets of applications derive from what the nodes report.
  if (claimsApplication(token) && watcher.nodes.every(({ status }) => status === undefined))
    return new ApiError(503, 'unavailable', 'This manager has not reached any node yet; try again.');
  return new ApiError(401, 'not-authenticated', 'Send Authorization: Bearer TOKEN; POST /api/v1/login gives one.');
}

export function notPermittedError({ role, application }: Principal): ApiError {
  const scope =
    application !== undefined
      ? `This token opens only the data and reports of ${application}, with application=${application}`
      : role === 'viewer'
        ? 'This token is of a viewer, who has no right to data or actions'
        : 'This token is only for data';
  return new ApiError(403, 'not-permitted', `${scope}. POST /api/v1/login with an admin key gives an admin token.`);
}

/** Throws a 503 if the manager is shutting down, since the response to a new request might be cut off. */
export function rejectIfShuttingDown({ stopping }: Pick<ManagerContext, 'stopping'>): void {
  if (stopping.aborted) throw new ApiError(503, 'shutting-down', 'This manager is stopping; try again.');
}

export function checkBodyLength(bytes: number, bytesMax: number): void {
  if (bytes <= bytesMax) return;
  throw new ApiError(413, 'body-too-large', `This request has at most ${bytesMax} bytes (limits.max_value).`);
}
