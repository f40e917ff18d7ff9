import { createHash } from 'node:crypto';
import type { Context } from 'hono';
import type { ManagerContext } from '../context.js';
import type { LogFields } from '../options.js';
import type { Answer, IdempotentAnswers } from '../requests/idempotency.js';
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
  act(): Promise<unknown>;
}

/**
 * Runs an action and answers the request. Pass a function if building the action depends on the state of the cluster:
 * a retry does not call it, and so is answered even if the target node is gone by then.
 */
export async function runAction(
  context: Context<ApiEnvironment>,
  { audit, idempotent }: ManagerContext,
  given: Action | (() => Action),
): Promise<Response> {
  const actor = context.get('actor');
  const run = async (): Promise<Answer> => {
    const { name, node, fields, act } = typeof given === 'function' ? given() : given;
    try {
      const body = JSON.stringify(await act());
      audit.note(actor, name, 'done', fields, node);
      return { status: 200, contentType: 'application/json', body, mayRetry: false };
    } catch (error) {
      const failed = problemOf(error);
      audit.note(actor, name, failed.problem.code, fields, node);
      return failureAnswer(failed);
    }
  };
  return respondIdempotently(context, idempotent, run);
}

/** Responds with the result of `run`, or with the stored result if the `Idempotency-Key` was seen before. */
export async function respondIdempotently(
  context: Context<ApiEnvironment>,
  idempotent: IdempotentAnswers,
  run: () => Promise<Answer>,
): Promise<Response> {
  const key = context.req.header('Idempotency-Key');
  const answer = await (key === undefined
    ? run()
    : idempotent.answer(senderOf(context.get('principal')), key, await requestFingerprint(context.req), run));
  return context.body(answer.body, answer.status as 200, { 'Content-Type': answer.contentType, ...answer.headers });
}

/** Hashes a request's method, URL and body, so that a retry can be recognized without storing long or secret data. */
async function requestFingerprint(request: Context<ApiEnvironment>['req']): Promise<string> {
  const text = `${request.method} ${request.url}\n${await request.text()}`;
  return createHash('sha256').update(text).digest('base64');
}

/** Returns the audit log field for a key: a hash of it, since keys may be secret. */
export function auditKey(key: Uint8Array): { readonly keySha256: string } {
  return { keySha256: createHash('sha256').update(key).digest('hex').slice(0, 16) };
}
