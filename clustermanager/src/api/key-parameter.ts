import type { z } from '@hono/zod-openapi';
import { badRequest } from '../requests/problem.js';
import type { keyParameter, keyQuery } from '../requests/schemas.js';

/** Decodes the key in a request's path, as UTF-8 or base64url. Throws ApiError for invalid base64url. */
export function keyOf(
  { key }: z.infer<typeof keyParameter>,
  { encoding }: Pick<z.infer<typeof keyQuery>, 'encoding'>,
): Uint8Array {
  if (encoding !== 'base64url') return new Uint8Array(Buffer.from(key));
  const bytes = Buffer.from(key, 'base64url');
  // Node.js skips what it cannot decode.
  if (bytes.length === 0 || bytes.toString('base64url') !== key.replace(/={1,2}$/, '')) {
    throw badRequest(`The key ${JSON.stringify(key)} is not base64url.`);
  }
  return new Uint8Array(bytes);
}
