import { principalOf, rejectIfShuttingDown } from '../../data/admission.js';
import type { DataContext } from '../../data/data-context.js';
import { problemParts } from '../answer-problem.js';
import type { ApiEnvironment } from '../environment.js';
import { DATA_ROLES, DOT_SEGMENT, isDecodable } from '../guards.js';
import { respondWithValue } from './values.js';

/** A key that is surely short enough, without a query, and without a character that a URL parser would change. */
const PLAIN_TARGET = /^\/v1\/kv\/([\w.~:@!$&'()*+,;=/%-]{1,1024})$/;

/**
 * Answers the most frequent request, a `GET` of a key without options, as its route would. The router and its middleware would nearly double
 * the time of that request. Undefined for any other request. Hot path.
 */
export function answerPlainGet(
  request: Request,
  { incoming, outgoing }: ApiEnvironment['Bindings'],
  context: DataContext,
): Promise<Response> | undefined {
  if (request.method !== 'GET' || context.options.corsOrigins.length !== 0) return undefined;
  const [target = '', key] = PLAIN_TARGET.exec(incoming?.url ?? '') ?? [];
  if (key === undefined || DOT_SEGMENT.test(target) || !isDecodable(key)) return undefined;
  return principalOf(request.headers.get('Authorization') ?? undefined, context, DATA_ROLES)
    .then((principal) => {
      rejectIfShuttingDown(context);
      const asked = { headers: request.headers, exchange: outgoing };
      return respondWithValue(asked, context, { principal }, decodeURIComponent(key), { consistency: 'quorum' });
    })
    .catch((error: unknown) => {
      const { body, status, headers } = problemParts('data', error);
      return new Response(body, { status, headers });
    });
}
