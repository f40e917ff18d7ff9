import type { ReadOptions, Version } from '@memdb/client';
import { ApiError } from '../problem.js';
import { type DataContext, type DataRequest, openData } from './data-context.js';
import { etagOf, hasVersion } from './versions.js';

/** Data is kept by no cache, and taken for nothing else than it is said to be. */
export const PRIVATE = { 'Cache-Control': 'no-store', 'X-Content-Type-Options': 'nosniff' } as const;

/** Answers with the value of a key, as it is. */
export async function answerValue(
  request: DataRequest,
  context: DataContext,
  key: Uint8Array | string,
  options: ReadOptions,
): Promise<Response> {
  const { bytes, stamp, expiresAt }: Version = await (await openData(context)).getVersion(key, options);
  if (bytes === undefined) throw noSuchKey();
  const headers: Record<string, string> = { ...PRIVATE, ETag: etagOf(stamp) };
  if (expiresAt !== undefined) headers.Expires = expiresAt.toUTCString();
  if (hasVersion(request.req.header('If-None-Match'), etagOf(stamp)))
    return new Response(null, { status: 304, headers });
  context.room.take(request.env?.outgoing, bytes.length);
  headers['Content-Type'] = 'application/octet-stream';
  headers['Content-Length'] = `${bytes.length}`;
  return new Response(bytes as Uint8Array<ArrayBuffer>, { headers });
}

/** Deletes a key. Throws ApiError where it had no value; it is deleted all the same, since another replica may hold one. */
export async function deleteKey(context: DataContext, key: Uint8Array | string, options: ReadOptions): Promise<void> {
  const db = await openData(context);
  const had = await db.contains(key, options);
  await db.delete(key, options);
  if (!had) throw noSuchKey();
}

export function noSuchKey(): ApiError {
  return new ApiError(404, 'no-such-key', 'The key has no value.');
}

/** Success without a body. */
export function done(headers: Record<string, string> = {}): Response {
  return new Response(null, { status: 204, headers });
}

/** The text that a value of JSON is stored as. Throws ApiError for numbers that JSON cannot carry here. */
export function textOf(value: unknown): string {
  if (typeof value === 'string') return value;
  return JSON.stringify(value, (_name, part: unknown) => {
    if (typeof part !== 'number' || Math.abs(part) <= Number.MAX_SAFE_INTEGER) return part;
    throw new ApiError(400, 'bad-request', 'A number beyond 2^53 loses digits in JSON: send it as text, in quotes.');
  });
}
