import { matchKey } from '../../auth/match-key.js';
import { RateLimit } from '../../auth/rate-limit.js';
import type { TokenRole } from '../../auth/tokens.js';
import type { ManagerContext } from '../../context.js';
import {
  LOGIN_ADDRESSES_MAX,
  LOGIN_FAILURES_MAX,
  LOGIN_GLOBAL_FAILURES_MAX,
  LOGIN_GLOBAL_REFILL_MS,
  LOGIN_REFILL_MS,
} from '../../limits.js';
import { ApiError } from '../../requests/problem.js';
import { loginSchema, tokenSchema } from '../../requests/schemas.js';
import type { Api } from '../environment.js';
import { jsonBody, noQuery, responses, route } from '../route-parts.js';

const loginRoute = route({
  method: 'post',
  path: '/login',
  operationId: 'login',
  summary: 'A short-lived bearer token with the role and the rights of a key',
  // This is the route that issues tokens.
  security: [],
  request: { query: noQuery, body: jsonBody(loginSchema) },
  responses: responses(tokenSchema, 'the token'),
});

/**
 * Registers the login route. Failed logins are rate-limited per address and globally. The global limit refills fast, so
 * that an attacker delays other users only briefly.
 */
export function registerLogin(api: Api, { options, world, tokens, audit, watcher }: ManagerContext): void {
  const { sessionMs, telemetry } = options;
  const limits = { refillMs: LOGIN_REFILL_MS, burst: LOGIN_FAILURES_MAX, sourcesMax: LOGIN_ADDRESSES_MAX };
  const perAddress = new RateLimit(limits);
  const together = new RateLimit({ refillMs: LOGIN_GLOBAL_REFILL_MS, burst: LOGIN_GLOBAL_FAILURES_MAX, sourcesMax: 1 });
  const failures = telemetry.counter('manager_login_failures_total', 'Logins with a wrong key.');
  const limited = telemetry.counter('manager_logins_limited_total', 'Logins refused because too many had failed.');

  api.openapi(loginRoute, async (context) => {
    const address = context.env?.incoming?.socket.remoteAddress ?? '';
    const nowMs = world.monotonicMs();
    const waitMs = Math.max(perAddress.waitMs(address, nowMs), together.waitMs('', nowMs));
    if (waitMs > 0) {
      limited.value++;
      const seconds = Math.ceil(waitMs / 1000);
      throw new ApiError(429, 'too-many-logins', `Too many wrong keys; try again in ${seconds} s.`, {
        'Retry-After': String(seconds),
      });
    }
    const { adminKey, clientKey, viewerKey } = context.req.valid('json');
    const typed = adminKey ?? clientKey ?? viewerKey ?? '';
    const asked = adminKey !== undefined ? 'admin' : clientKey !== undefined ? 'client' : 'viewer';
    // A person at the dashboard has one field for a key of either role.
    const isViewer = asked === 'admin' && matchKey(typed, tokens.keys('viewer')) !== undefined;
    const role: TokenRole = isViewer ? 'viewer' : asked;
    let keyId = matchKey(typed, tokens.keys(role));
    if (keyId === undefined) {
      // It counts at once, or any number of guesses could be under way together.
      perAddress.recordFailure(address, nowMs);
      together.recordFailure('', nowMs);
    }
    if (keyId === undefined && role === 'client' && options.applications !== undefined) {
      // An application may have got this secret since the last poll.
      await watcher.refresh();
      keyId = matchKey(typed, tokens.keys(role));
      if (keyId !== undefined) {
        perAddress.forgive(address);
        together.forgive('');
      }
    }
    if (keyId === undefined) {
      failures.value++;
      audit.note({ name: 'somebody', address }, 'login', 'wrong-key');
      throw new ApiError(
        401,
        'wrong-key',
        `This is no ${role} key of this cluster; \`memdb keygen --role ${role}\` makes one.`,
      );
    }
    const expiresAtMs = world.wallMs() + sessionMs;
    audit.note({ name: keyId, address }, 'login', 'done');
    return context.json({ token: tokens.issue(role, keyId, expiresAtMs), expiresAtMs, name: keyId, role }, 200);
  });
}
