import { createHash } from 'node:crypto';
import type { OperationOptions } from '@memdb/client';
import type { Context } from 'hono';
import type { ManagerContext } from '../context.js';
import type { KeyedAdds, SendAdd } from '../data/keyed-adds.js';
import type { LogFields } from '../options.js';
import type { Answer } from '../requests/idempotency.js';
import { failureAnswer, senderOf } from '../requests/idempotency.js';
import { problemOf } from '../requests/problem.js';
import type { ApiEnvironment } from './environment.js';

/** An administrator's request that changes something. It is audited, and runs only once per `Idempotency-Key`. */
export interface Action {
  /** The action's name in the audit log, such as "kill". */
  readonly name: string;
  /** The number of the target node. */
  readonly node?: number;
  readonly fields?: LogFields;
  /** Performs the action and returns the body of the response. */
  act(options: OperationOptions): Promise<unknown>;
  /** Whether it is an add, which passes `options` on. Its idempotency key holds at every manager. */
  readonly isAdd?: boolean;
}

/**
 * Runs an action and answers the request. Pass a function if building the action depends on the state of the cluster:
 * a retry does not call it, and so is answered even if the target node is gone by then.
 */
export async function runAction(
  context: Context<ApiEnvironment>,
  { audit, idempotent, keyedAdds }: ManagerContext,
  given: Action | (() => Action),
): Promise<Response> {
  const actor = context.get('actor');
  const run = async (options: OperationOptions = {}): Promise<Answer> => {
    const { name, node, fields, act } = typeof given === 'function' ? given() : given;
    try {
      const body = JSON.stringify(await act(options));
      audit.note(actor, name, undefined, fields, node);
      return { status: 200, contentType: 'application/json', body, mayRetry: false };
    } catch (error) {
      const failed = problemOf(error);
      audit.note(actor, name, failed.problem, fields, node);
      return failureAnswer(failed);
    }
  };
  if (typeof given !== 'function' && given.isAdd === true) return respondToAdd(context, keyedAdds, run);
  const key = context.req.header('Idempotency-Key');
  if (key === undefined) return respond(context, await run());
  const sender = senderOf(context.get('principal'));
  return respond(context, await idempotent.answer(sender, key, await requestFingerprint(context.req), run));
}

/** Responds with the result of `send`, or with the stored result if any manager has seen the `Idempotency-Key` before. */
export async function respondToAdd(
  context: Context<ApiEnvironment>,
  keyedAdds: KeyedAdds,
  send: SendAdd,
): Promise<Response> {
  const key = context.req.header('Idempotency-Key');
  if (key === undefined) return respond(context, await send({}));
  const add = { sender: senderOf(context.get('principal')), key, request: await requestFingerprint(context.req) };
  return respond(context, await keyedAdds.answer(add, send));
}

function respond(context: Context<ApiEnvironment>, { body, status, contentType, headers }: Answer): Response {
  return context.body(body, status as 200, { 'Content-Type': contentType, ...headers });
}

/** Hashes a request's method, path, query and body, so that a retry can be recognized without storing long or secret data. */
async function requestFingerprint(request: Context<ApiEnvironment>['req']): Promise<string> {
  const { pathname, search } = new URL(request.url);
  const text = `${request.method} ${pathname}${search}\n${await request.text()}`;
  return createHash('sha256').update(text).digest('base64');
}

/** Returns the audit log field for a key: a hash of it, since keys may be secret. */
export function auditKey(key: Uint8Array): { readonly keySha256: string } {
  return { keySha256: createHash('sha256').update(key).digest('hex').slice(0, 16) };
}
