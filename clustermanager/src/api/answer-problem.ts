import type { Context } from 'hono';
import { dataProblemOf, problemOf } from '../requests/problem.js';
import type { ApiEnvironment } from './environment.js';

/** Builds the problem+json response for a failed request, in the variant for admin, data or Redis command routes. */
export function respondWithProblem(context: Context<ApiEnvironment>, error: unknown): Response {
  const { body, status, headers } = problemParts(context.get('kind'), error);
  return context.body(body, status as 400, headers);
}

export function problemParts(
  kind: ApiEnvironment['Variables']['kind'],
  error: unknown,
): { readonly body: string; readonly status: number; readonly headers: Record<string, string> } {
  const { problem, headers } = kind === undefined ? problemOf(error) : dataProblemOf(error);
  // Clients of Upstash look for the field `error`.
  const body = kind === 'commands' ? { error: problem.detail, ...problem } : problem;
  return {
    body: JSON.stringify(body),
    status: problem.status,
    headers: {
      'Content-Type': 'application/problem+json',
      ...(problem.code === 'internal' && { Connection: 'close' }),
      ...headers,
    },
  };
}
