import { createRoute, OpenAPIHono, type RouteConfig, z } from '@hono/zod-openapi';
import type { MiddlewareHandler } from 'hono';
import { strictObjectSchema } from '../requests/exact-schema.js';
import { type ApiError, badRequest, problemSchema } from '../requests/problem.js';
import { schemaMessage } from '../requests/schema-messages.js';
import type { Api, ApiEnvironment } from './environment.js';

// The framework offers no place for messages but the library's configuration.
z.config({ customError: schemaMessage });

/** A router that validates each request against the schemas of its route. */
export function newApi(): Api {
  return new OpenAPIHono<ApiEnvironment>({
    defaultHook: (result) => {
      if (!result.success) throw validationError(result.error);
    },
  });
}

/** A 400 that names the first validation error. */
function validationError({ issues }: Pick<z.ZodError, 'issues'>): ApiError {
  // Unknown fields come first, since a "missing" field is often just misspelt.
  const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0];
  const place = issue?.path.join('.') ?? '';
  const message = `${place === '' ? 'The request' : place}: ${issue?.message ?? 'is malformed'}.`;
  return badRequest(message);
}

/** Validates input against a schema, for routes that bypass the framework's validation. Throws ApiError. */
export function validate<Schema extends z.ZodType>(schema: Schema, given: unknown): z.infer<Schema> {
  const result = schema.safeParse(given);
  if (result.success) return result.data;
  throw validationError(result.error);
}

/** Defines an OpenAPI route. By default it requires a bearer token and accepts no query parameters. */
export function route<Path extends string, Config extends Omit<RouteConfig, 'path'> & { path: Path }>(
  config: Parameters<typeof createRoute<Path, Config>>[0],
) {
  const defaults: Pick<RouteConfig, 'security' | 'request'> = {
    security: [{ bearer: [] }],
    request: { query: noQuery },
  };
  return createRoute<Path, Config>({ ...defaults, ...config });
}

type AsJson<Value> = Value extends readonly (infer Element)[]
  ? AsJson<Element>[]
  : Value extends object
    ? { [Name in keyof Value as undefined extends Value[Name] ? never : Name]: AsJson<Value[Name]> } & {
        [Name in keyof Value as undefined extends Value[Name] ? Name : never]?: AsJson<Exclude<Value[Name], undefined>>;
      }
    : Value;

/** Gives a response the type that it has in JSON, which leaves out the fields that are undefined. */
export function asJson<Body>(body: Body): AsJson<Body> {
  return body as AsJson<Body>;
}

/** The OpenAPI description of a required JSON request body with the given schema. */
export function jsonBody<Schema extends z.ZodType>(schema: Schema) {
  return { content: { 'application/json': { schema } }, required: true } as const;
}

/** The query schema of routes that accept no query parameters. */
export const noQuery = strictObjectSchema({});

/** Middleware that rejects any request body, so that options put there instead of in the query are not ignored. */
export const noBody: MiddlewareHandler<ApiEnvironment> = async ({ req }, next) => {
  const body = (await req.text()).trim();
  // Some programs send an empty object with every POST.
  if (body !== '' && body !== '{}') {
    throw badRequest(`${req.method} ${req.path} takes no body; options belong into the query.`);
  }
  await next();
};

/** The OpenAPI content type and schema of error responses. */
const problem = { 'application/problem+json': { schema: problemSchema } };

export const failures = {
  '4XX': { description: 'the request cannot be done like this; `code` says why', content: problem },
  '5XX': {
    description: 'the cluster cannot do it now; `code` says why, `outcome` whether it may be done',
    content: problem,
  },
};

/** The responses of a route: 200 with this JSON schema, and the common errors. */
export function responses<Schema extends z.ZodType>(schema: Schema, description: string) {
  return { 200: { description, content: { 'application/json': { schema } } }, ...failures };
}

/** The OpenAPI content type and schema of a body that holds a value as raw bytes. */
const rawContent = { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } } as const;
export const rawBody = { content: rawContent, required: true } as const;
export const rawResponse = { description: 'the value', content: rawContent } as const;
export const emptyResponse = { description: 'it is done' } as const;
