import { TextDecoder, TextEncoder } from 'node:util';
import { BodyWriter } from './body-writer.js';
import { ErrorCode, type ErrorCodeName, errorCodeName, errorDefaults, type Outcome } from './error-codes.js';
import { MemDbError, ProtocolError } from './errors.js';
import { ERROR_BODY_FIXED_BYTES, ERROR_MESSAGE_BYTES_MAX } from './limits.js';

/** The fields of an error on the wire. `MemDbError` satisfies it. */
export interface ErrorBody {
  readonly code: ErrorCodeName;
  readonly message: string;
  readonly outcome?: Outcome | undefined;
  readonly retryable?: boolean | undefined;
  readonly isLasting?: boolean | undefined;
  /** The node that failed. Only a node number is encoded; an address is sent as 0. */
  readonly node?: string | number | undefined;
}

/** Ends the message of a lasting refusal. The body has no field left that released clients would ignore. */
const LASTING_MARK = ' (waiting does not help)';

/** Truncates UTF-8 to ERROR_MESSAGE_BYTES_MAX bytes without splitting a character. */
function truncateErrorMessage(bytes: Uint8Array): Uint8Array {
  if (bytes.length <= ERROR_MESSAGE_BYTES_MAX) return bytes;
  let end = ERROR_MESSAGE_BYTES_MAX;
  // A byte 10xxxxxx continues the character before it.
  while (end > 0 && (bytes[end] & 0xc0) === 0x80) end--;
  return bytes.subarray(0, end);
}

/**
 * Encodes an error as u16 code, u8 outcome, u8 retryable, u16 node number, u16 message length, message
 * (PROTOCOL.md, "Error body"). A message of more than 512 bytes is truncated at a character boundary.
 */
export function encodeErrorBody(error: ErrorBody): Uint8Array {
  const message = truncateErrorMessage(
    new TextEncoder().encode(error.isLasting ? error.message + LASTING_MARK : error.message),
  );
  const defaults = errorDefaults(error.code);
  return new BodyWriter()
    .u16(ErrorCode[error.code])
    .flag((error.outcome ?? defaults.outcome) !== 'not-applied')
    .flag(error.retryable ?? defaults.retryable)
    .u16(typeof error.node === 'number' ? error.node : 0)
    .u16(message.length)
    .finish(message);
}

/**
 * Returns the length of the encoded error at `offset`. Throws ProtocolError if it is too long or extends past `end`.
 */
export function errorBodyBytes(view: DataView, offset: number, end: number): number {
  if (end - offset < ERROR_BODY_FIXED_BYTES) throw new ProtocolError('bad-request', offset, 'error body is cut');
  const messageBytes = view.getUint16(offset + 6, true);
  if (messageBytes > ERROR_MESSAGE_BYTES_MAX || messageBytes > end - offset - ERROR_BODY_FIXED_BYTES) {
    throw new ProtocolError('bad-request', offset + 6, `error message of ${messageBytes} bytes is cut or too long`);
  }
  return ERROR_BODY_FIXED_BYTES + messageBytes;
}

/**
 * Reads the error body at `offset`. It tolerates later protocol versions: an unknown code becomes `not-supported`, an
 * unknown outcome becomes `unknown`, and bytes after the message are ignored.
 */
export function decodeErrorBody(bytes: Uint8Array, view: DataView, offset: number, end: number): MemDbError {
  const length = errorBodyBytes(view, offset, end);
  const number = view.getUint16(offset, true);
  const code = errorCodeName(number);
  const sent = new TextDecoder().decode(bytes.subarray(offset + ERROR_BODY_FIXED_BYTES, offset + length));
  const isLasting = sent.endsWith(LASTING_MARK);
  // The message may be printed on a terminal, and may come from a peer that has not authenticated.
  const message = (isLasting ? sent.slice(0, -LASTING_MARK.length) : sent).replace(/\p{Cc}/gu, ' ');
  const node = view.getUint16(offset + 4, true);
  return new MemDbError(code ?? 'not-supported', code === undefined ? `${message} (error code ${number})` : message, {
    outcome: view.getUint8(offset + 2) === 0 ? 'not-applied' : 'unknown',
    retryable: view.getUint8(offset + 3) === 1,
    node: node === 0 ? undefined : node,
    isLasting,
  });
}

/** Sets the outcome in the error body at `offset` to `unknown`, for when an earlier attempt may have been applied. */
export function markUnknown(view: DataView, offset: number): void {
  view.setUint8(offset + 2, 1);
}
