import {
  BOUNDED_ADD_REPLY_BYTES,
  COMMANDS_REPLY_FIXED_BYTES,
  encodeResolveReply,
  Flag,
  KEY_HOLDS_LOCK,
  Opcode,
  SERIAL_ADD_REPLY_BYTES,
  STAMP_BYTES,
  viewOf,
  writeBoundedAddReply,
  writeCounter,
  writeSerialAddReply,
  writeStamp,
} from '@memdb/protocol';
import { COUNTER_OVERFLOW_ERROR, tooManyTimesError, windowPassedError } from '../counters/errors.js';
import { answerCounterRead } from '../counters/read-reply.js';
import { REGISTER_TIMES_MAX } from '../model/counter-register.js';
import { type LongReplies, partBytesFor } from '../requests/long-replies.js';
import { type Replies, type ReplyTarget, refusal, WRONG_TYPE, withOutcome } from '../requests/replies.js';
import {
  AHEAD_OF_EARLIER_WRITE_ERROR,
  APPLIED_BUT_RESULT_LOST_ERROR,
  KEY_CHANGED_SINCE_FIRST_ATTEMPT,
  OPERATION_CANCELLED_ERROR,
  OPERATION_FORGOTTEN_ERROR,
  OVERTAKEN_BY_LATER_WRITE_ERROR,
  STALE_OPERATION_ERROR,
  VALUE_NOT_INTEGER_ERROR,
  VALUE_TOO_LONG,
} from '../requests/serial-errors.js';
import { KEY_HOLDS_NO_SPACE, KEY_HOLDS_SPACE, KEY_OF_DATABASE, SPACE_FULL } from '../requests/space-errors.js';
import {
  DATABASE_FULL,
  ERROR_BY_STORE_ADMISSION_RESULT,
  MAX_ENTRIES_REACHED,
  PAST_STAMP_BOUND,
} from '../requests/write-errors.js';
import type { SerialOperation } from './operation.js';

/** Maps each kind of failed result of a serial (Paxos) operation to the error that the client receives. */
const ERROR_BY_RESULT_KIND = {
  'no-number': VALUE_NOT_INTEGER_ERROR,
  'too-long': VALUE_TOO_LONG,
  'result-lost': APPLIED_BUT_RESULT_LOST_ERROR,
  'wrong-type': WRONG_TYPE,
  'holds-space': KEY_HOLDS_SPACE,
  'holds-database': KEY_OF_DATABASE,
  'no-space': KEY_HOLDS_NO_SPACE,
  'space-full': SPACE_FULL,
  'bad-edit': refusal(
    'bad-request',
    'each edit of a lock is the digit of a verb and a ticket in JSON, on a line of its own',
  ),
  locked: refusal('wrong-type', KEY_HOLDS_LOCK),
  'database-full': DATABASE_FULL,
  'too-many-keys': MAX_ENTRIES_REACHED,
  'memory-full': ERROR_BY_STORE_ADMISSION_RESULT['memory-full'],
  overflow: COUNTER_OVERFLOW_ERROR,
  'too-many-times': tooManyTimesError(REGISTER_TIMES_MAX),
  'entries-outdated': refusal('unavailable', 'the counter was deleted during this read; try again'),
  cancelled: OPERATION_CANCELLED_ERROR,
  overtaken: OVERTAKEN_BY_LATER_WRITE_ERROR,
  early: AHEAD_OF_EARLIER_WRITE_ERROR,
  'past-bound': { ...PAST_STAMP_BOUND, isDecided: true },
  'second-effect': KEY_CHANGED_SINCE_FIRST_ATTEMPT,
} as const;

/** The member numbers of the Paxos acceptors that hold the decided state from which a reply is built. */
export interface AcceptorsWithDecidedState {
  readonly holders: readonly number[];
}

/** Writes the reply for the decided result of an operation. Hot path. */
export function writeOperationReply(
  { replies, longReplies }: { readonly replies: Replies; readonly longReplies: LongReplies },
  target: ReplyTarget,
  operation: SerialOperation,
  round: AcceptorsWithDecidedState,
): void {
  const { opcode, correlation, result, task } = operation;
  const { kind, counter, node } = result;
  if (kind === 'window-passed')
    replies.error(target, opcode, correlation, windowPassedError(operation.change.expiresAtMs));
  // A client that does not know this flag goes on with the other keys of a range.
  else if (kind === 'locked' && opcode === Opcode.delete)
    replies.stamp(target, opcode, Flag.absent, correlation, counter, node);
  else if (kind !== 'applied' && kind !== 'unmet') {
    const ifForgotten = operation.isRepeated ? OPERATION_FORGOTTEN_ERROR : STALE_OPERATION_ERROR;
    const error = kind === 'forgotten' ? ifForgotten : ERROR_BY_RESULT_KIND[kind];
    replies.error(target, opcode, correlation, operation.followsRemovals ? withOutcome(error, 'unknown') : error);
  } else if (opcode === Opcode.change || opcode === Opcode.cas) writeChangeReply(replies, target, operation);
  else if (task === 'query' || task === 'execute') writeCommandsReply(replies, longReplies, target, operation);
  else if (task === 'change') replies.stamp(target, opcode, Flag.serial, correlation, counter, node);
  else if (task === 'read') writeReadReply(replies, target, operation, round);
  else writeNumberReply(replies, target, operation);
}

/** Writes the reply to a `change` or `cas` request (`ChangeReply`, `CasReply`). Only the former includes the expiry. */
function writeChangeReply(
  replies: Replies,
  target: ReplyTarget,
  { opcode, correlation, result, isPatient }: SerialOperation,
): void {
  const isApplied = result.kind === 'applied';
  // A refusal may be replaced by an error if its connection is saturated. A client must learn of an applied change.
  const saturation = isApplied || isPatient ? undefined : target.saturation;
  if (target.closed) target.inflight--;
  else if (saturation !== undefined) replies.error(target, opcode, correlation, saturation);
  else {
    const fixedBytes = STAMP_BYTES + (opcode === Opcode.cas ? 4 : 12);
    const at = replies.begin(target, opcode, 0, correlation, fixedBytes + (result.hasValue ? result.value.length : 0));
    const { bytes, view } = target.out;
    writeStamp(view, at, result.counter, result.node);
    view.setUint32(at + STAMP_BYTES, (isApplied ? 1 : 0) | (result.hasValue ? 256 : 0), true);
    if (opcode === Opcode.change) writeCounter(view, at + STAMP_BYTES + 4, result.expiresAtMs);
    if (result.hasValue) result.value.copyTo(bytes, view, at + fixedBytes);
  }
}

function writeCommandsReply(
  replies: Replies,
  longReplies: LongReplies,
  target: ReplyTarget,
  { task, opcode, correlation, result, valueBytesMax }: SerialOperation,
): void {
  const isApplied = result.kind === 'applied';
  const saturation = task === 'query' ? target.saturation : undefined;
  if (target.closed) target.inflight--;
  else if (saturation !== undefined) replies.error(target, opcode, correlation, saturation);
  else if (result.value.length > partBytesFor(valueBytesMax)) {
    const head = new Uint8Array(COMMANDS_REPLY_FIXED_BYTES);
    writeStamp(viewOf(head), 0, result.counter, result.node);
    head[STAMP_BYTES] = Number(isApplied);
    longReplies.send(target, { opcode, correlation, head, rest: result.value.subarray() }, partBytesFor(valueBytesMax));
  } else {
    const at = replies.begin(target, opcode, 0, correlation, COMMANDS_REPLY_FIXED_BYTES + result.value.length);
    const { bytes, view } = target.out;
    writeStamp(view, at, result.counter, result.node);
    view.setUint32(at + STAMP_BYTES, isApplied ? 1 : 0, true);
    result.value.copyTo(bytes, view, at + COMMANDS_REPLY_FIXED_BYTES);
    replies.noteCommandErrors(target, bytes, view, at + COMMANDS_REPLY_FIXED_BYTES, target.out.end);
  }
}

function writeReadReply(
  replies: Replies,
  target: ReplyTarget,
  operation: SerialOperation,
  round: AcceptorsWithDecidedState,
): void {
  const { opcode, correlation, result } = operation;
  const { counter, node, hasValue, expiresAtMs } = result;
  if (result.isCollection) replies.collection(target, opcode, correlation, result, result.value.subarray());
  else if (opcode === Opcode.quorumGet) {
    // The acceptors that answered hold the decided state. The others do not matter.
    const responses = round.holders.map((holder) => ({ node: holder, kind: 'same' }) as const);
    const value = hasValue ? result.value.subarray() : undefined;
    replies.quorumGet(target, correlation, { agreed: true, stamp: { counter, node }, value, expiresAtMs, responses });
  } else if (!hasValue) replies.stamp(target, opcode, Flag.absent, correlation, counter, node);
  else if (opcode === Opcode.contains) replies.stamp(target, opcode, 0, correlation, counter, node);
  else replies.value(target, opcode, correlation, result);
}

/** Writes a reply that carries a number: the value of a counter, or the status code of a `resolve` request. */
function writeNumberReply(
  replies: Replies,
  target: ReplyTarget,
  { task, opcode, correlation, result }: SerialOperation,
): void {
  const { counter, node, number } = result;
  const stamp = { counter, node };
  if (task === 'add' && target.closed) target.inflight--;
  else if (opcode === Opcode.counterTryAdd) {
    const applied = result.kind === 'applied';
    const at = replies.begin(target, opcode, 0, correlation, BOUNDED_ADD_REPLY_BYTES);
    writeBoundedAddReply(target.out.view, at, { stamp, applied, value: number, waitMs: applied ? 0 : result.waitMs });
  } else if (task === 'add') {
    const at = replies.begin(target, opcode, 0, correlation, SERIAL_ADD_REPLY_BYTES);
    writeSerialAddReply(target.out.view, at, { stamp, value: number });
  } else if (task === 'resolve') {
    replies.body(target, opcode, 0, correlation, encodeResolveReply({ resolution: Number(number), stamp }));
  } else answerCounterRead(replies, target, opcode, correlation, result.parts ?? new Map());
}
