import type { Context, MiddlewareHandler } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { bearerToken, type Principal, type TokenRole } from '../auth/tokens.js';
import type { ApiContext } from './context.js';
import type { ApiEnvironment } from './environment.js';
import { ApiError } from './problem.js';

/**
 * Whom the request comes from. Throws unless it has a bearer token of one of these roles. Nothing else opens a route: a browser adds
 * cookies by itself, and so to requests that another web page sends.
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
    const advice =
      'This token opens data alone. POST /api/v1/login gives one for the administration, for an admin key.';
    throw new ApiError(403, 'not-permitted', advice);
  }
  return principal;
}

/** Lets a request through that has a token of one of these roles, and notes whom it comes from. */
export function authenticate(
  request: Context<ApiEnvironment>,
  context: Pick<ApiContext, 'tokens' | 'world'>,
  roles: readonly TokenRole[],
): void {
  const { name } = principalOf(request.req.header('Authorization'), context, roles);
  request.set('actor', { name, address: request.env?.incoming?.socket.remoteAddress ?? '' });
}

/** What cannot be decoded would reach a route as it was written: `%FF` as a name of three letters. */
export function checkPath(url: string): void {
  if (!url.includes('%')) return;
  try {
    decodeURIComponent(new URL(url).pathname);
  } catch {
    const advice = 'Keys that are no text go into it with encoding=base64url.';
    throw new ApiError(400, 'bad-request', `The path must be UTF-8, percent-encoded. ${advice}`);
  }
}

/** Refuses bodies that are longer, before they are kept. */
export function limitBody(maxSize: number): MiddlewareHandler<ApiEnvironment> {
  return bodyLimit({
    maxSize,
    onError: () => {
      throw new ApiError(413, 'body-too-large', `The body of this request has at most ${maxSize} bytes.`);
    },
  });
}
