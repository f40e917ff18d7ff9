import { bearerToken, type Principal, type TokenRole } from '../auth/tokens.js';
import type { ManagerContext } from '../context.js';
import { ApiError } from '../requests/problem.js';

/**
 * Authenticates a request and returns its sender. Throws unless its bearer token has one of `roles`. Cookies are never
 * accepted, since a browser would add them to the requests of other web pages too.
 */
export function principalOf(
  authorization: string | undefined,
  { tokens, world }: Pick<ManagerContext, 'tokens' | 'world'>,
  roles: readonly TokenRole[],
): Principal {
  const principal = tokens.verify(bearerToken(authorization), world.wallMs());
  if (principal === undefined) {
    throw new ApiError(401, 'not-authenticated', 'Send Authorization: Bearer TOKEN; POST /api/v1/login gives one.');
  }
  if (!roles.includes(principal.role)) {
    const scope =
      principal.role === 'viewer'
        ? 'This token is of a viewer, who has no right to data or actions'
        : 'This token is only for data';
    throw new ApiError(403, 'not-permitted', `${scope}. POST /api/v1/login with an admin key gives an admin token.`);
  }
  return principal;
}

/** Throws a 503 if the manager is shutting down, since the response to a new request might be cut off. */
export function rejectIfShuttingDown({ stopping }: Pick<ManagerContext, 'stopping'>): void {
  if (stopping.aborted) throw new ApiError(503, 'shutting-down', 'This manager is stopping; try again.');
}

export function checkBodyLength(bytes: number, bytesMax: number): void {
  if (bytes <= bytesMax) return;
  throw new ApiError(413, 'body-too-large', `This request has at most ${bytesMax} bytes (limits.max_value).`);
}
