import type { Context, MiddlewareHandler } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { bearerToken, type Principal, type TokenRole } from '../auth/tokens.js';
import type { ApiContext } from './context.js';
import type { ApiEnvironment } from './environment.js';
import { ApiError, badRequest } from './problem.js';

/**
 * The sender of a request. Throws unless it has a bearer token of one of these roles. Cookies are never accepted,
 * since a browser would add them to the requests of other web pages too.
 */
export function principalOf(
  authorization: string | undefined,
  { tokens, world }: Pick<ApiContext, 'tokens' | 'world'>,
  roles: readonly TokenRole[],
): Principal {
  const principal = tokens.verify(bearerToken(authorization), world.wallMs());
  if (principal === undefined) {
    throw new ApiError(401, 'not-authenticated', 'Send Authorization: Bearer TOKEN; POST /api/v1/login gives one.');
  }
  if (!roles.includes(principal.role)) {
    const advice = 'This token is only for data. POST /api/v1/login with an admin key gives an admin token.';
    throw new ApiError(403, 'not-permitted', advice);
  }
  return principal;
}

/** Admits a request as `principalOf` and `checkRunning` do, and records the sender for the audit log. */
export function authenticate(
  request: Context<ApiEnvironment>,
  context: Pick<ApiContext, 'tokens' | 'world' | 'stopping'>,
  roles: readonly TokenRole[],
): void {
  const { name } = principalOf(request.req.header('Authorization'), context, roles);
  checkRunning(context);
  request.set('actor', { name, address: request.env?.incoming?.socket.remoteAddress ?? '' });
}

/** Refuses new work while the manager stops, since its answer might be cut off. */
export function checkRunning({ stopping }: Pick<ApiContext, 'stopping'>): void {
  if (stopping.aborted) throw new ApiError(503, 'shutting-down', 'This manager is stopping; try again.');
}

/** Refuses invalid percent-encoding. Otherwise `%FF` would reach a route undecoded, as a key of three characters. */
export function checkPath(url: string): void {
  if (!url.includes('%')) return;
  try {
    decodeURIComponent(new URL(url).pathname);
  } catch {
    const advice = 'Keys that are no text go into it with encoding=base64url.';
    throw badRequest(`The path must be UTF-8, percent-encoded. ${advice}`);
  }
}

/** Refuses a longer body before it is buffered. */
export function limitBody(maxSize: number): MiddlewareHandler<ApiEnvironment> {
  return bodyLimit({
    maxSize,
    onError: () => {
      throw new ApiError(413, 'body-too-large', `The body of this request has at most ${maxSize} bytes.`);
    },
  });
}
