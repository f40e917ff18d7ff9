import { OpenAPIHono, type z } from '@hono/zod-openapi';
import type { Api, ApiEnvironment } from './environment.js';
import { ApiError } from './problem.js';

/** A router that validates each request against the schemas of its route. */
export function newApi(): Api {
  return new OpenAPIHono<ApiEnvironment>({
    defaultHook: (result) => {
      if (!result.success) throw misfit(result.error);
    },
  });
}

/** A 400 that names the first validation error. */
export function misfit({ issues }: Pick<z.ZodError, 'issues'>): ApiError {
  // Unknown fields come first, since a "missing" field is often just misspelt.
  const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0];
  const place = issue?.path.join('.') ?? '';
  const message = `${place === '' ? 'The request' : place}: ${issue?.message ?? 'is malformed'}.`;
  return new ApiError(400, 'bad-request', message);
}
