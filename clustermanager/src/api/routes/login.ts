import type { z } from 'zod';
import { credentialsOf, matchKey } from '../../auth/match-key.js';
import { RateLimit } from '../../auth/rate-limit.js';
import type { LoginRole } from '../../auth/tokens.js';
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
import { actorOf } from '../guards.js';
import { asJson, jsonBody, noQuery, responses, route } from '../route-parts.js';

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

type Field = keyof z.infer<typeof loginSchema>;

/** The roles whose keys each field takes. A person at the dashboard has one field, which is sent as `adminKey`. */
const ROLES_OF_FIELDS: Readonly<Record<Field, readonly LoginRole[]>> = {
  adminKey: ['viewer', 'admin', 'application'],
  viewerKey: ['viewer'],
  clientKey: ['client'],
  applicationKey: ['application'],
};

/**
 * Registers the login route. Failed logins are rate-limited per address and globally. The global limit refills fast, so
 * that an attacker delays other users only briefly.
 */
export function registerLogin(
  api: Api,
  { options, world, tokens, audit, watcher, refusedLogins }: ManagerContext,
): void {
  const { sessionMs, telemetry } = options;
  const limits = { refillMs: LOGIN_REFILL_MS, burst: LOGIN_FAILURES_MAX, sourcesMax: LOGIN_ADDRESSES_MAX };
  const perAddress = new RateLimit(limits);
  const together = new RateLimit({ refillMs: LOGIN_GLOBAL_REFILL_MS, burst: LOGIN_GLOBAL_FAILURES_MAX, sourcesMax: 1 });
  const failures = telemetry.counter('manager_login_failures_total', 'Logins with a wrong key.');
  const limited = telemetry.counter('manager_logins_limited_total', 'Logins refused because too many had failed.');

  api.openapi(loginRoute, async (context) => {
    const { address } = actorOf(context, { name: '' });
    const nowMs = world.monotonicMs();
    const waitMs = Math.max(perAddress.waitMs(address, nowMs), together.waitMs('', nowMs));
    if (waitMs > 0) {
      limited.value++;
      const seconds = Math.ceil(waitMs / 1000);
      throw new ApiError(429, 'too-many-logins', `Too many wrong keys; try again in ${seconds} s.`, {
        'Retry-After': String(seconds),
      });
    }
    const [field, typed] = Object.entries(context.req.valid('json'))[0] as [Field, string];
    const roles = ROLES_OF_FIELDS[field];
    const match = () =>
      roles.flatMap((role) => {
        const keys = tokens.keys(role);
        const id = matchKey(typed, keys);
        return keys.filter((key) => key.id === id).map((key) => ({ ...key, role }));
      })[0];
    let key = match();
    if (key === undefined) {
      // It counts at once, or any number of guesses could be under way together.
      perAddress.recordFailure(address, nowMs);
      together.recordFailure('', nowMs);
    }
    if (key === undefined && field !== 'viewerKey' && options.applications !== undefined) {
      // An application may have got this secret since the last poll.
      await watcher.refresh();
      key = match();
      if (key !== undefined) {
        perAddress.forgive(address);
        together.forgive('');
      }
    }
    if (key === undefined) {
      failures.value++;
      audit.noteWrongKey(address);
      refusedLogins.note(credentialsOf(typed).id ?? '');
      throw new ApiError(401, 'wrong-key', whyWrong(field, typed));
    }
    const { id: name, role } = key;
    const expiresAtMs = world.wallMs() + sessionMs;
    audit.noteSession({ name, address }, 'login');
    const application = role === 'application' ? key.application : undefined;
    const token = tokens.issue(role, name, expiresAtMs, world.nonce());
    return context.json(asJson({ token, expiresAtMs, name, role, application }), 200);
  });
}

function whyWrong(field: Field, typed: string): string {
  // A Redis password opens only the Redis store, and a session would open more.
  if (/rediss?:\/\//i.test(typed) && !/memdb:\/\//i.test(typed))
    return 'A URL for Redis clients does not log in. Use the one that begins with memdb://.';
  if (field === 'adminKey') return 'This is no admin key, viewer key or secret of an application of this cluster.';
  if (field === 'applicationKey')
    return 'This is no secret of an application of this cluster; `memdb app show` prints one.';
  const [role] = ROLES_OF_FIELDS[field];
  return `This is no ${role} key of this cluster; \`memdb keygen --role ${role}\` makes one.`;
}
