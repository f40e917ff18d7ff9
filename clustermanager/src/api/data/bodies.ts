import type { MiddlewareHandler } from 'hono';
import { checkBodyLength } from '../../data/admission.js';
import type { DataContext } from '../../data/data-context.js';
import { BODY_BYTES_MAX, RESERVATION_BYTES_MIN } from '../../limits.js';
import { JSON_LIMITS, type JsonLimits, readJson } from '../../requests/json-text.js';
import { throwTruncatedBody } from '../../requests/problem.js';
import type { ApiEnvironment, DataRequest } from '../environment.js';

/** Middleware that limits the size of a request body holding a raw value, and reserves memory for it. */
export function limitValue({ budget, options }: DataContext): MiddlewareHandler<ApiEnvironment> {
  return limitAndReserve(budget, options.valueBytesMax);
}

/**
 * Limits the size of a JSON body, allowing for escapes that double a value's size, and parses it. This ignores
 * its Content-Type, since people forget that header and curl sends another by default.
 */
export function limitJson(
  { budget, options }: DataContext,
  form: JsonLimits = JSON_LIMITS.fields,
): MiddlewareHandler<ApiEnvironment> {
  const limit = limitAndReserve(budget, 2 * options.valueBytesMax + BODY_BYTES_MAX);
  return (request, next) =>
    limit(request, async () => {
      const { headers } = request.req.raw;
      if (hasBody(headers)) {
        headers.set('Content-Type', 'application/json');
        await parseJsonBody(request, form);
      } else headers.delete('Content-Type');
      await next();
    });
}

/** Parses a JSON body within limits, and caches the result for `req.text()` and `req.json()`. Throws ApiError. */
export async function parseJsonBody({ req }: DataRequest, form: JsonLimits): Promise<void> {
  const bytes = new Uint8Array(await req.raw.arrayBuffer().catch(throwTruncatedBody));
  const { text, parsed } = bytes.length === 0 ? { text: '', parsed: {} } : readJson(bytes, form);
  Object.assign(req, { text: async () => text, json: async () => parsed });
}

function hasBody(headers: Headers): boolean {
  return headers.has('Transfer-Encoding') || (headers.get('Content-Length') ?? '0') !== '0';
}

function limitAndReserve(budget: DataContext['budget'], bytesMax: number): MiddlewareHandler<ApiEnvironment> {
  return (request, next) => {
    const { headers } = request.req.raw;
    if (!hasBody(headers)) return next();
    const length = headers.get('Content-Length');
    if (length === null) return bufferChunkedBody(request, budget, bytesMax).then(next);
    checkBodyLength(Number(length), bytesMax);
    budget.reserveIfLarge(request.env?.outgoing, Number(length));
    return next();
  };
}

/** Buffers a body that has no Content-Length, reserving memory as it grows, and puts it back into the request. */
async function bufferChunkedBody(
  { req, env }: DataRequest,
  budget: DataContext['budget'],
  bytesMax: number,
): Promise<void> {
  const { url, method, headers, body } = req.raw;
  const reader = body?.getReader();
  let buffer = Buffer.alloc(0);
  let bytes = 0;
  let heldBytes = 0;
  for (;;) {
    const piece: Uint8Array | undefined = (await reader?.read().catch(throwTruncatedBody))?.value;
    if (piece === undefined) break;
    const needed = bytes + piece.length;
    checkBodyLength(needed, bytesMax);
    if (needed > buffer.length) {
      const size = Math.min(bytesMax, Math.max(needed, 2 * buffer.length));
      if (size >= RESERVATION_BYTES_MIN) {
        budget.reserve(env?.outgoing, size - heldBytes);
        heldBytes = size;
      }
      buffer = Buffer.concat([buffer], size);
    }
    buffer.set(piece, bytes);
    bytes = needed;
  }
  req.raw = new Request(url, { method, headers, body: bytes === 0 ? null : buffer.subarray(0, bytes) });
  req.raw.headers.delete('Transfer-Encoding');
  req.raw.headers.set('Content-Length', `${bytes}`);
}
