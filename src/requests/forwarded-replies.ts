import {
  COMMANDS_REPLY_FIXED_BYTES,
  copyBytes,
  decodeErrorBody,
  ErrorCode,
  errorCodeName,
  Flag,
  FRAME_HEADER_BYTES,
  frameFlags,
  frameOpcode,
  Opcode,
  STAMP_BYTES,
  stampNode,
} from '@memdb/protocol';
import { hasCommands, isRead } from '../model/operation-table.js';
import { reportedCodeOf } from './failure-counts.js';
import { type Replies, type ReplyError, type ReplyTarget, refusal, WRONG_TYPE, withOutcome } from './replies.js';
import { isRoutineRefusal } from './routine-refusals.js';
import { SERIAL_TIMEOUT_OUTCOME_UNKNOWN } from './serial-errors.js';

/** What the sender of a forwarded request gets: the replica's reply, or an error of this node. */

/**
 * Size of the longest reply body without a value: a Lamport timestamp and one number, as returned for a write. Only
 * longer replies are subject to output backpressure.
 */
const REPLY_WITHOUT_VALUE_BYTES_MAX: number = STAMP_BYTES + 8;
/** Error codes that are the decided result of a Paxos round, and so are definite even if the operation was retried. */
const DEFINITE_PAXOS_ERROR_CODES: ReadonlySet<number> = new Set([
  ErrorCode['counter-overflow'],
  ErrorCode['no-number'],
  ErrorCode['wrong-type'],
  ErrorCode.aborted,
]);

/** Copies the reply frame `[start, end)` to `target`. `isRepeated`: an earlier attempt may have been applied. Hot path. */
export function relayReply(
  replies: Replies,
  target: ReplyTarget,
  correlation: number,
  isRepeated: boolean,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): void {
  const opcode = frameOpcode(view, start);
  const body = start + FRAME_HEADER_BYTES;
  const flags = frameFlags(view, start) & (Flag.absent | Flag.error | Flag.expires | Flag.collection | Flag.serial);
  const code = errorCodeOf(view, start, end);
  const isLong = (flags & Flag.error) === 0 && end - body > REPLY_WITHOUT_VALUE_BYTES_MAX;
  // A client must learn of an applied write.
  const isApplied = isLong && !isRead(opcode) && bytes[body + STAMP_BYTES] === 1;
  const isWrongType = (flags & Flag.collection) !== 0 && target.readsSummaries !== true;
  let error = isWrongType ? WRONG_TYPE : isLong && !isApplied ? target.saturation : undefined;
  if (code !== undefined && isRepeated && (flags & Flag.serial) === 0 && !DEFINITE_PAXOS_ERROR_CODES.has(code)) {
    const decoded = decodeErrorBody(bytes, view, body, end);
    error = refusal(decoded.code, decoded.message);
  }
  if (error !== undefined)
    replies.error(target, opcode, correlation, isRepeated ? withOutcome(error, 'unknown') : error);
  else {
    if (code !== undefined) {
      const isRoutine = code === ErrorCode['clock-ahead'] && isRoutineRefusal(decodeErrorBody(bytes, view, body, end));
      const isFull = code === ErrorCode['memory-full'];
      if (!isRoutine)
        replies.noteError(
          target,
          isFull ? reportedCodeOf(decodeErrorBody(bytes, view, body, end)) : errorCodeName(code),
        );
    } else if (hasCommands(opcode))
      replies.noteCommandErrors(target, bytes, view, body + COMMANDS_REPLY_FIXED_BYTES, end);
    const at = replies.begin(target, opcode, flags, correlation, end - body);
    copyBytes(target.out.bytes, target.out.view, at, bytes, view, body, end - body);
  }
}

/** Whether a successful reply of `member` is to a write that another node has stamped. Hot path. */
export function wasPassedOn(member: number, view: DataView, start: number, end: number): boolean {
  const opcode = frameOpcode(view, start);
  const body = start + FRAME_HEADER_BYTES;
  return (
    (opcode === Opcode.set || opcode === Opcode.delete) && end - body >= STAMP_BYTES && stampNode(view, body) !== member
  );
}

export function errorCodeOf(view: DataView, start: number, end: number): number | undefined {
  const isError = (frameFlags(view, start) & Flag.error) !== 0 && end - start >= FRAME_HEADER_BYTES + 2;
  return isError ? view.getUint16(start + FRAME_HEADER_BYTES, true) : undefined;
}

/** The error for a request that was sent, and whose link was lost or whose deadline has passed. */
export function unansweredError(opcode: number, isSerial: boolean, isLost: boolean): ReplyError {
  if (isRead(opcode)) return isLost ? READ_CONNECTION_LOST : FORWARDED_READ_TIMEOUT_ERROR;
  return isSerial ? SERIAL_TIMEOUT_OUTCOME_UNKNOWN : isLost ? WRITE_CONNECTION_LOST : FORWARDED_WRITE_TIMEOUT_ERROR;
}

/** The error for one that could not be sent to `member`, which is 0 if no replica can be reached. */
export const unsentError = (member: number): ReplyError =>
  member === 0 ? NO_REACHABLE_REPLICA : TOO_MANY_FORWARDED_REQUESTS_ERROR;

const NO_REACHABLE_REPLICA: ReplyError = refusal(
  'unavailable',
  'no replica of this key can be reached from this node; start one, or ask another node',
);
const TOO_MANY_FORWARDED_REQUESTS_ERROR: ReplyError = refusal(
  'overloaded',
  'too many requests are being forwarded by this node; try again in a moment',
);
const READ_CONNECTION_LOST: ReplyError = refusal(
  'unavailable',
  'the connection to the replica was lost and no other can be reached; try again',
);
const WRITE_CONNECTION_LOST: ReplyError = {
  code: 'connection-lost',
  outcome: 'unknown',
  message:
    'the connection to the coordinating replica was lost; the write may have been applied: read the key to find out',
};
const FORWARDED_READ_TIMEOUT_ERROR: ReplyError = refusal(
  'timeout',
  'the replica that was asked did not answer before the deadline; try again',
);
const FORWARDED_WRITE_TIMEOUT_ERROR: ReplyError = {
  code: 'timeout',
  outcome: 'unknown',
  message: 'the coordinating replica did not answer before the deadline; the write may have been applied',
};
