import type { ReadOptions, Version } from '@memdb/client';
import type { DataContext } from '../../data/data-context.js';
import { getDataKeys, type KeysCaller } from '../../data/data-keys.js';
import type { Exchange } from '../../platform/exchange.js';
import { ApiError } from '../../requests/problem.js';
import type { DataRequest } from '../environment.js';
import { conditionFailed, etagListMatches, etagOf } from './versions.js';

/** Headers for responses with stored data: they forbid caching and content-type sniffing. */
export const NO_STORE_HEADERS = { 'Cache-Control': 'no-store', 'X-Content-Type-Options': 'nosniff' } as const;

interface ValueRequest {
  readonly headers: Headers;
  readonly exchange: Exchange | undefined;
}

export function valueRequestOf({ req, env }: DataRequest): ValueRequest {
  return { headers: req.raw.headers, exchange: env?.outgoing };
}

/** Responds with the raw value of a key. */
export async function respondWithValue(
  request: ValueRequest,
  context: DataContext,
  caller: KeysCaller,
  key: Uint8Array | string,
  options: ReadOptions,
): Promise<Response> {
  const { bytes, stamp, expiresAt }: Version = await (await getDataKeys(context, caller)).getVersion(key, options);
  if (bytes === undefined) throw noSuchKey();
  const ifMatch = request.headers.get('If-Match') ?? undefined;
  const etag = etagOf(stamp);
  if (ifMatch !== undefined && !etagListMatches(ifMatch, etag)) throw conditionFailed();
  const headers: Record<string, string> = Object.assign({ ETag: etag }, NO_STORE_HEADERS);
  if (expiresAt !== undefined) headers.Expires = expiresAt.toUTCString();
  if (etagListMatches(request.headers.get('If-None-Match') ?? undefined, etag))
    return new Response(null, { status: 304, headers });
  context.budget.reserveIfLarge(request.exchange, bytes.length);
  headers['Content-Type'] = 'application/octet-stream';
  headers['Content-Length'] = `${bytes.length}`;
  return new Response(bytes as Uint8Array<ArrayBuffer>, { headers });
}

/** Deletes a key. Throws a 404 if it had no value, but deletes it anyway, since another replica may hold one. */
export async function deleteKey(
  context: DataContext,
  caller: KeysCaller,
  key: Uint8Array | string,
  options: ReadOptions,
): Promise<void> {
  const db = await getDataKeys(context, caller);
  const had = await db.contains(key, options);
  await db.delete(key, options);
  if (!had) throw noSuchKey();
}

export function noSuchKey(): ApiError {
  return new ApiError(404, 'no-such-key', 'The key has no value.');
}

/** Builds a 204 No Content response. */
export function noContent(headers: Record<string, string> = {}): Response {
  return new Response(null, { status: 204, headers });
}

/** A response whose JSON was put together from stored text. */
export function jsonResponse(text: string): Response {
  return new Response(text, { headers: { ...NO_STORE_HEADERS, 'Content-Type': 'application/json' } });
}
