import { MemDbError } from './errors.js';
import { FRAME_HEADER_BYTES, type FrameHeader, writeCounter } from './frame.js';
import {
  BATCH_ITEMS_MAX,
  KEY_BYTES_HARD_MAX,
  STORED_KEY_BYTES_MAX,
  TTL_BYTES,
  VALUE_BYTES_HARD_MAX,
} from './limits.js';
import { appendWireBytes, finishFrame, type OutgoingBuffer, type WireBytes } from './outgoing-buffer.js';
import { expiryOption } from './request-expiry.js';

/**
 * Writes a getMany or a deleteMany, as the header says. Throws MemDbError `batch-too-large` or `key-too-large` and leaves `out` unchanged. The caller
 * splits a long list first, by items (BATCH_ITEMS_MAX) and by bytes (`maxFrameBytes`).
 */
export function writeGetManyRequest(
  out: OutgoingBuffer,
  header: FrameHeader,
  consistency: number,
  keys: readonly WireBytes[],
): void {
  const at = beginBatchRequest(out, consistency, keys.length, 0, 0);
  for (const key of keys) {
    const item = out.reserve(2);
    // Append before reading `out.view`, which is replaced when the buffer grows.
    const keyBytes = appendBytesOrThrowIfTooLong(out, at, key, STORED_KEY_BYTES_MAX, 'key-too-large');
    out.view.setUint16(item, keyBytes, true);
  }
  finishFrame(out, at, header);
}

/**
 * Writes a setMany request. `ttlMs` or `expiresAtMs`, if above 0, sets the expiry of all its values. Throws MemDbError
 * `batch-too-large`, `key-too-large` or `value-too-large`, and then leaves `out` unchanged.
 */
export function writeSetManyRequest(
  out: OutgoingBuffer,
  header: FrameHeader,
  consistency: number,
  entries: readonly (readonly [key: WireBytes, value: WireBytes])[],
  ttlMs: number = 0,
  expiresAtMs: number = 0,
): void {
  const at = beginBatchRequest(out, consistency, entries.length, ttlMs, expiresAtMs);
  for (const [key, value] of entries) {
    const item = out.reserve(8);
    const keyBytes = appendBytesOrThrowIfTooLong(out, at, key, KEY_BYTES_HARD_MAX, 'key-too-large');
    const valueBytes = appendBytesOrThrowIfTooLong(out, at, value, VALUE_BYTES_HARD_MAX, 'value-too-large');
    out.view.setUint32(item, keyBytes, true);
    out.view.setUint32(item + 4, valueBytes, true);
  }
  finishFrame(out, at, header);
}

function beginBatchRequest(
  out: OutgoingBuffer,
  consistency: number,
  count: number,
  ttlMs: number,
  expiresAtMs: number,
): number {
  if (count > BATCH_ITEMS_MAX) {
    throw new MemDbError('batch-too-large', `The batch has ${count} items; one takes at most ${BATCH_ITEMS_MAX}.`);
  }
  const options = expiryOption(ttlMs, expiresAtMs);
  const expires = options !== 0;
  const at = out.reserve(FRAME_HEADER_BYTES + 4 + (expires ? TTL_BYTES : 0));
  out.view.setUint32(at + FRAME_HEADER_BYTES, consistency | (options << 8) | (count << 16), true);
  if (expires) writeCounter(out.view, at + FRAME_HEADER_BYTES + 4, expiresAtMs || ttlMs);
  return at;
}

function appendBytesOrThrowIfTooLong(
  out: OutgoingBuffer,
  at: number,
  source: WireBytes,
  maxBytes: number,
  code: 'key-too-large' | 'value-too-large',
): number {
  let length = source.length;
  if (length <= maxBytes) length = appendWireBytes(out, source);
  if (length > maxBytes) {
    out.end = at;
    const what = code === 'key-too-large' ? 'key' : 'value';
    throw new MemDbError(
      code,
      `A ${what} of the batch has at least ${length} bytes; no node accepts more than ${maxBytes}.`,
    );
  }
  return length;
}
