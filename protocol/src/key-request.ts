import { MemDbError, ProtocolError } from './errors.js';
import { FRAME_HEADER_BYTES, type FrameHeader, frameOpcode, readCounter, writeCounter } from './frame.js';
import {
  KEY_BYTES_HARD_MAX,
  KEY_REQUEST_FIXED_BYTES,
  STORED_KEY_BYTES_MAX,
  TTL_BYTES,
  VALUE_BYTES_HARD_MAX,
} from './limits.js';
import { Opcode, RequestOption } from './opcodes.js';
import { appendWireBytes, finishFrame, type OutgoingBuffer, type WireBytes } from './outgoing-buffer.js';
import { expiryOption } from './request-expiry.js';

/**
 * Requests about one key share a layout (PROTOCOL.md, "Requests about one key"); offsets are from the frame's start:
 *
 *    28 u8  consistency (quorumGet: replies)
 *    29 u8  options: 1 (set) a ttlMs follows the key, 128 (set) an expiry does; 64 (get, quorumGet) the reply
 *           includes the value's expiry
 *    30 u16 key bytes
 *    32     key, then for set a u64 with option 1 or 128, and the value
 *
 * Everything here is hot: `bench -- speed` and `bench -- client` watch it.
 */
export const KEY_OFFSET: number = FRAME_HEADER_BYTES + KEY_REQUEST_FIXED_BYTES;

/** Value of a quorumGet's `replies` field that makes the coordinator wait for a majority of the replicas. */
export const QUORUM_REPLIES = 0;
/** Value of a quorumGet's `replies` field that makes the coordinator wait for every replica. */
export const ALL_REPLIES = 255;

/** A key in UTF-8, at the beginning of a buffer; `view` covers the same memory. */
export interface EncodedKey {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly length: number;
}

/**
 * Writes a get, delete, contains or quorumGet (for which `consistency` is the number of replies). Throws MemDbError
 * `key-too-large` for a key that no node accepts, and leaves `out` unchanged.
 */
export function writeKeyRequest(
  out: OutgoingBuffer,
  header: FrameHeader,
  consistency: number,
  key: EncodedKey,
  options: number = 0,
): void {
  checkKeyBytes(key.length, STORED_KEY_BYTES_MAX);
  const at = beginKeyRequest(out, consistency, options, key);
  finishFrame(out, at, header);
}

/**
 * Writes a set. With `ttlMs` above 0 the value expires that long after a node receives it, or else with `expiresAtMs`
 * above 0 at that Unix time. Throws MemDbError `key-too-large` or `value-too-large` for sizes that no node accepts, and
 * leaves `out` unchanged.
 */
export function writeSetRequest(
  out: OutgoingBuffer,
  header: FrameHeader,
  consistency: number,
  key: EncodedKey,
  value: WireBytes,
  ttlMs: number = 0,
  expiresAtMs: number = 0,
): void {
  checkKeyBytes(key.length, KEY_BYTES_HARD_MAX);
  const option = expiryOption(ttlMs, expiresAtMs);
  const at = beginKeyRequest(out, consistency, option, key);
  if (option !== 0) {
    const expiryAt = out.reserve(TTL_BYTES);
    writeCounter(out.view, expiryAt, expiresAtMs || ttlMs);
  }
  appendValue(out, at, value);
  finishFrame(out, at, header);
}

/** Reserves the header and writes the body up to the end of the key; returns the offset of the frame. */
function beginKeyRequest(out: OutgoingBuffer, consistency: number, options: number, key: EncodedKey): number {
  const at = out.reserve(KEY_OFFSET);
  out.view.setUint32(at + FRAME_HEADER_BYTES, consistency | (options << 8) | (key.length << 16), true);
  out.appendRange(key.bytes, key.view, 0, key.length);
  return at;
}

function appendValue(out: OutgoingBuffer, at: number, value: WireBytes): void {
  let valueBytes = value.length;
  if (valueBytes <= VALUE_BYTES_HARD_MAX) valueBytes = appendWireBytes(out, value);
  if (valueBytes > VALUE_BYTES_HARD_MAX) {
    out.end = at;
    throw new MemDbError(
      'value-too-large',
      `The value has at least ${valueBytes} bytes; no node accepts more than ${VALUE_BYTES_HARD_MAX}. Split it.`,
    );
  }
}

function checkKeyBytes(keyBytes: number, maxBytes: number): void {
  if (keyBytes <= maxBytes) return;
  throw new MemDbError(
    'key-too-large',
    `The key has at least ${keyBytes} bytes; no node accepts more than ${maxBytes}. Shorten it, or use its hash.`,
  );
}

/**
 * Checks that the lengths in the single-key request `[frame, end)` match the frame; call it before reading any field.
 * Throws ProtocolError. Consistency, options and size limits are left to the node, which refuses such a request without
 * closing the connection. Hot path.
 */
export function checkKeyRequest(view: DataView, frame: number, end: number): void {
  const bytes = end - frame;
  if (bytes < KEY_OFFSET) throw new ProtocolError('bad-request', frame, `key request of ${bytes} bytes`);
  const keyBytes = view.getUint16(frame + 30, true);
  const isSet = frameOpcode(view, frame) === Opcode.set;
  if (isSet ? setRequestValueStart(view, frame) <= end : KEY_OFFSET + keyBytes === bytes) return;
  throw new ProtocolError('bad-request', frame + 30, `key of ${keyBytes} bytes in a request of ${bytes}`);
}

/** The consistency of the validated request at `frame`; for a quorumGet the number of replies. */
export function keyRequestConsistency(view: DataView, frame: number): number {
  return view.getUint8(frame + 28);
}
/** `RequestOption` bits of the validated request at `frame`. */
export function keyRequestOptions(view: DataView, frame: number): number {
  return view.getUint8(frame + 29);
}
export function keyRequestKeyStart(frame: number): number {
  return frame + KEY_OFFSET;
}
export function keyRequestKeyLength(view: DataView, frame: number): number {
  return view.getUint16(frame + 30, true);
}
/** Offset of the value in the validated set request at `frame`. The value extends to the end of the frame. */
export function setRequestValueStart(view: DataView, frame: number): number {
  const keyEnd = frame + KEY_OFFSET + view.getUint16(frame + 30, true);
  const options = view.getUint8(frame + 29);
  return options === RequestOption.ttl || options === RequestOption.expiresAt ? keyEnd + TTL_BYTES : keyEnd;
}
/** The time to live (ms) of the validated set request at `frame`; 0 for none. Its range is not checked. */
export function setRequestTtlMs(view: DataView, frame: number): number {
  if (view.getUint8(frame + 29) !== RequestOption.ttl) return 0;
  return readCounter(view, frame + KEY_OFFSET + view.getUint16(frame + 30, true));
}
