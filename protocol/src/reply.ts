import { type ErrorBody, encodeErrorBody } from './error-body.js';
import { ProtocolError } from './errors.js';
import { FRAME_HEADER_BYTES } from './frame.js';
import { Flag, Opcode } from './opcodes.js';
import { type OutgoingBuffer, writeFrame } from './outgoing-buffer.js';
import { STAMP_BYTES, stampCounter, stampNode } from './stamp.js';

/** Offset of a value from the start of the get reply that carries it: after the header and the stamp. */
export const REPLY_VALUE_OFFSET: number = FRAME_HEADER_BYTES + STAMP_BYTES;

/** Size of the value's expiry at the end of a reply (`Flag.expires`): u64 Unix milliseconds. */
export const DEADLINE_BYTES = 8;

export function writeErrorReply(
  out: OutgoingBuffer,
  opcode: number,
  correlation: number,
  counter: number,
  epoch: number,
  error: ErrorBody,
): void {
  const flags = Flag.reply | Flag.error;
  writeFrame(out, { opcode, flags, correlation, deadlineMs: 0, counter, epoch }, encodeErrorBody(error));
}

/**
 * Writes a `goodbye` frame, which announces that the connection closes because of `error` and that later requests on it
 * have no effect.
 */
export function writeGoodbye(out: OutgoingBuffer, counter: number, epoch: number, error: ErrorBody): void {
  writeErrorReply(out, Opcode.goodbye, 0, counter, epoch, error);
}

/**
 * Checks that the successful reply `[frame, end)` has a valid stamp (Lamport timestamp); call it before reading any
 * field. With `exact`, nothing may follow the stamp. Throws ProtocolError. Hot path.
 */
export function checkStampReply(view: DataView, frame: number, end: number, exact: boolean): void {
  const bytes = end - frame;
  if (bytes < REPLY_VALUE_OFFSET || (exact && bytes !== REPLY_VALUE_OFFSET)) {
    throw new ProtocolError('bad-request', frame, `reply of ${bytes} bytes, a stamp takes ${REPLY_VALUE_OFFSET}`);
  }
  if (view.getUint16(frame + FRAME_HEADER_BYTES + 10, true) !== 0 || view.getUint32(frame + 32, true) >= 2 ** 21) {
    throw new ProtocolError('bad-request', frame + FRAME_HEADER_BYTES, 'reply with a malformed stamp');
  }
}
/** The stamp's counter in the validated reply at `frame`. */
export function replyStampCounter(view: DataView, frame: number): number {
  return stampCounter(view, frame + FRAME_HEADER_BYTES);
}
/** The stamp's node number in the validated reply at `frame`. */
export function replyStampNode(view: DataView, frame: number): number {
  return stampNode(view, frame + FRAME_HEADER_BYTES);
}
/** Offset of the value in the validated get reply at `frame`. The value extends to the end of the frame. */
export function replyValueStart(frame: number): number {
  return frame + REPLY_VALUE_OFFSET;
}
