import type { Context, MiddlewareHandler } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import type { Principal, TokenRole } from '../auth/tokens.js';
import type { ManagerContext } from '../context.js';
import { principalOf, rejectIfShuttingDown } from '../data/admission.js';
import type { Actor } from '../events/audit-log.js';
import { ApiError, badRequest, throwTruncatedBody } from '../requests/problem.js';
import type { ApiEnvironment } from './environment.js';

/** Who may use the data routes. */
export const DATA_ROLES: readonly TokenRole[] = ['client', 'admin'];

/** Checks the bearer token and that the manager is not stopping, and records the sender for the audit log. */
export async function authenticate(
  request: Context<ApiEnvironment>,
  context: Pick<ManagerContext, 'tokens' | 'sessions' | 'watcher' | 'world' | 'stopping'>,
  roles?: readonly TokenRole[],
): Promise<void> {
  const principal = await principalOf(request.req.header('Authorization'), context, roles);
  rejectIfShuttingDown(context);
  request.set('principal', principal);
  request.set('actor', actorOf(request, principal));
}

export function actorOf({ env }: Context<ApiEnvironment>, { name }: Pick<Principal, 'name'>): Actor {
  return { name, address: env?.incoming?.socket.remoteAddress ?? '' };
}

/** Matches a `.` or `..` path segment, also percent-encoded. URL parsers remove those, which would alter a key. */
export const DOT_SEGMENT: RegExp = /\/(?:\.|%2e){1,2}(?:\/|$)/i;
const BINARY_KEY_ADVICE = 'Keys that are no text go into the path with encoding=base64url.';

/** Throws ApiError for a request that would be silently misread, such as one with `..` or a repeated option. */
export function checkUnambiguous({ req, env }: Context<ApiEnvironment>): void {
  // `req.url` has been normalized.
  const target = env?.incoming?.url ?? req.url;
  const [path = ''] = target.split('?', 1);
  if (target.includes('#')) throw badRequest('Write # in a path or query as %23.');
  if (DOT_SEGMENT.test(path)) {
    throw badRequest(
      'A path cannot have . or .. as a segment. Write the slashes of such a key as %2F, or use encoding=base64url.',
    );
  }
  if (target.includes('%')) {
    // The router would leave `%FF` undecoded, as three characters. In a query, a % without digits stands for itself.
    if (!isDecodable(path)) throw badRequest(`The path must be UTF-8, percent-encoded. ${BINARY_KEY_ADVICE}`);
    const escapes = target.slice(path.length).match(/(?:%[\da-f]{2})+/gi) ?? [];
    if (!escapes.every(isDecodable)) throw badRequest(`The query must be UTF-8, percent-encoded. ${BINARY_KEY_ADVICE}`);
  }
  if (target.includes('&')) {
    const [twice] = Object.entries(req.queries()).find(([, values = []]) => values.length > 1) ?? [];
    if (twice !== undefined) throw badRequest(`The option ${JSON.stringify(twice)} is given twice; keep one.`);
  }
  if (req.method === 'PUT' || req.method === 'POST') checkUnencodedFullBody(req.raw.headers);
}

export function isDecodable(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}

/** Refuses a partial body (Content-Range) or an encoded one, such as gzip. */
function checkUnencodedFullBody(headers: Headers): void {
  if (headers.has('Content-Range')) {
    throw badRequest('A value is stored whole, and an upload cannot be resumed: send it without Content-Range.');
  }
  if (!/^(?:identity)?$/i.test(headers.get('Content-Encoding') ?? '')) {
    const advice = 'Send the body without Content-Encoding. Compressed bytes are then stored and returned as they are.';
    throw new ApiError(415, 'bad-request', advice, { 'Accept-Encoding': 'identity' });
  }
  if (!/^(?:chunked)?$/i.test(headers.get('Transfer-Encoding') ?? '')) {
    throw badRequest('The only Transfer-Encoding of a body is chunked.');
  }
}

/** Refuses a body of more than `maxSize` bytes before it is buffered. */
export function limitBody(maxSize: number): MiddlewareHandler<ApiEnvironment> {
  const onError = (): never => {
    throw new ApiError(413, 'body-too-large', `The body of this request has at most ${maxSize} bytes.`);
  };
  const limit = bodyLimit({ maxSize, onError });
  return async (request, next) => {
    // `bodyLimit` begins to read before it checks the length, which would send a 100 Continue.
    if (Number(request.req.header('Content-Length')) > maxSize) onError();
    await limit(request, async () => {}).catch((error: unknown) => {
      if (error instanceof ApiError) throw error;
      throwTruncatedBody();
    });
    await next();
  };
}
