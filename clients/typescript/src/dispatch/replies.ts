import {
  decodeBatchReply,
  decodeErrorBody,
  Flag,
  FRAME_HEADER_BYTES,
  frameFlags,
  isRefusedDeletion,
  keyHash,
  keyHoldsLockError,
  type MemDbError,
  Opcode,
  ownCopy,
  ProtocolError,
  STAMP_BYTES,
  stampCounter,
  stampNode,
} from '@memdb/protocol';
import type { ReadVersion } from '../order/place.js';
import type { Attempt } from '../request/call.js';
import { GET_TEXT } from '../request/key-requests.js';
import { readText } from '../request/text.js';

// What the dispatcher reads of a reply, beside the result that its call gets.

/** The offset of the stamp in the body of a reply to `quorumGet`. */
const QUORUM_STAMP_OFFSET = 4;

/** The reply for one key of a batch: an error, or in `bytes` the value as text or bytes, as the caller asked. */
export interface KeyReply {
  readonly kind: string;
  readonly bytes?: unknown;
  readonly stamp?: ReadVersion;
  readonly error?: MemDbError;
}

/** The error that the reply `bytes[frame, end)` stands for, if any. Throws ProtocolError. Hot path. */
export function errorOfReply(
  opcode: number,
  bytes: Uint8Array,
  view: DataView,
  frame: number,
  end: number,
): MemDbError | undefined {
  const flags = frameFlags(view, frame);
  if ((flags & Flag.error) !== 0) return decodeErrorBody(bytes, view, frame + FRAME_HEADER_BYTES, end);
  return isRefusedDeletion(opcode, flags) ? keyHoldsLockError() : undefined;
}

/** The replies for the keys of a frame, in their order. Throws ProtocolError. */
export function keyRepliesOf(
  attempt: Attempt,
  bytes: Uint8Array,
  view: DataView,
  frame: number,
  end: number,
): readonly KeyReply[] {
  const readValue = attempt.call.request === GET_TEXT ? readText : ownCopy;
  const replies = decodeBatchReply<unknown>(bytes, view, frame, end, attempt.opcode, readValue);
  if (replies.length === attempt.frame?.length) return replies;
  throw new ProtocolError('bad-request', frame, `${replies.length} items answer a batch of ${attempt.frame?.length}`);
}

/** Whether the reply to a write, whose body begins at `start`, says that it has changed its key. Hot path. */
export function hasWritten(opcode: number, bytes: Uint8Array, start: number): boolean {
  const mayFail =
    opcode === Opcode.cas ||
    opcode === Opcode.change ||
    opcode === Opcode.execute ||
    opcode === Opcode.spaceExecute ||
    opcode === Opcode.counterTryAdd;
  return !mayFail || bytes[start + STAMP_BYTES] === 1;
}

/** The version that the reply to a read shows, whose body is `bytes[start, end)`. */
export function readVersionOf(
  opcode: number,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): ReadVersion {
  const isStamped =
    opcode === Opcode.get ||
    opcode === Opcode.contains ||
    opcode === Opcode.query ||
    opcode === Opcode.spaceQuery ||
    opcode === Opcode.quorumGet;
  const at = opcode === Opcode.quorumGet ? start + QUORUM_STAMP_OFFSET : start;
  if (isStamped && at + STAMP_BYTES <= end) return { counter: stampCounter(view, at), node: stampNode(view, at) };
  return { counter: -1, node: keyHash(bytes, view, start, end - start, 0) };
}
