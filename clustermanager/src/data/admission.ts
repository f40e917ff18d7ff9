import { bearerToken, claimsApplication, type Principal, type TokenRole } from '../auth/tokens.js';
import type { ManagerContext } from '../context.js';
import { SECRETS_AGE_MS_MAX } from '../limits.js';
import { ApiError } from '../requests/problem.js';

type Admitting = Pick<ManagerContext, 'tokens' | 'sessions' | 'watcher' | 'world'>;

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
  await awaitSecrets(token, context);
  const principal = await context.sessions.admit(token);
  if (principal === undefined) throw invalidTokenError();
  if (roles?.includes(principal.role) === false) throw notPermittedError(principal);
  return principal;
}

/**
 * The secrets of applications derive from the polls of the nodes, and in the admin API no node checks them. So the session of
 * an application needs a recent poll, and one whose secret is unknown a new one. Rejects with a 503 if no node answers.
 */
export async function awaitSecrets(token: string | undefined, { tokens, watcher, world }: Admitting): Promise<void> {
  const known = tokens.verify(token, world.wallMs());
  if (known === undefined ? !claimsApplication(token) : known.application === undefined) return;
  const sinceMs = world.monotonicMs() - (known === undefined ? 0 : SECRETS_AGE_MS_MAX);
  // The first of these polls may have begun too early.
  for (let polls = 0; watcher.answeredPollAtMs < sinceMs; polls++) {
    if (polls === 2) throw new ApiError(503, 'unavailable', 'No node answers this manager; try again.');
    await watcher.nextPoll();
  }
}

export function invalidTokenError(): ApiError {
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
