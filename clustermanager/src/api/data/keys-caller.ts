import type { z } from '@hono/zod-openapi';
import type { KeysCaller } from '../../data/data-keys.js';
import type { DataRequest } from '../environment.js';
import { keyOf } from '../key-parameter.js';
import type { spaceQuery } from './data-schemas.js';

/** The sender of a request, with the space that its query names. Throws ApiError. */
export function callerOf(request: Pick<DataRequest, 'get'>, query: z.infer<typeof spaceQuery>): KeysCaller {
  const principal = request.get('principal');
  return query.space === undefined ? { principal } : { principal, space: keyOf({ key: query.space }, query) };
}
