import type { Context } from 'hono';
import { dataProblemOf, problemOf } from '../requests/problem.js';
import type { ApiEnvironment } from './environment.js';

/** Builds the problem+json response for a failed request, in the variant for admin, data or Redis command routes. */
export function respondWithProblem(context: Context<ApiEnvironment>, error: unknown): Response {
  const kind = context.get('kind');
  const { problem, headers } = kind === undefined ? problemOf(error) : dataProblemOf(error);
  // Clients of Upstash look for the field `error`.
  const body = kind === 'commands' ? { error: problem.detail, ...problem } : problem;
  return context.body(JSON.stringify(body), problem.status as 400, {
    'Content-Type': 'application/problem+json',
    ...(problem.code === 'internal' && { Connection: 'close' }),
    ...headers,
  });
}
