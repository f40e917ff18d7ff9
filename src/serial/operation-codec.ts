import {
  appendBoundedAdd,
  appendLifetime,
  appendSerialAdd,
  BALLOT_BYTES,
  type Ballot,
  Consistency,
  decodeSerialRequest,
  encodeCounterGet,
  KEY_REQUEST_FIXED_BYTES,
  Namespace,
  OPERATION_ID_BYTES,
  Opcode,
  type OperationId,
  type OutgoingBuffer,
  ProtocolError,
  RequestOption,
  readBallot,
  readCounter,
  TTL_BYTES,
  writeBallot,
  writeCounter,
} from '@memdb/protocol';
import { ANSWERED_BYTES } from '@memdb/protocol/internal';
import { Condition, Effect, Expiry, isSafeU64, Returns } from '../model/change.js';
import { hasCommands, isForSpace } from '../model/operation-table.js';
import { Span } from '../model/span.js';
import type { Request } from '../requests/request.js';
import type { SerialOperation, SerialOperationKind } from './operation.js';

/**
 * Reads and writes the body of a serial request in place (PROTOCOL.md, "Serial operations"). `SerialRequest` of the
 * protocol package is the decoded form. Hot path.
 */

const EXPIRY_OPTION_BITS: number = RequestOption.ttl | RequestOption.expiresAt;
const NO_REST = new Span();

/**
 * Decodes the request body `bytes[start, end)` into `operation`, and sets the expiry fields of `request`. The caller
 * has set `request.opcode`. Throws `ProtocolError` if the body is malformed.
 */
export function readOperation(
  operation: SerialOperation,
  request: Request,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): void {
  const { opcode } = request;
  const isCas = opcode === Opcode.cas;
  const hasValue = isCas || opcode === Opcode.set || opcode === Opcode.change || hasCommands(opcode);
  let at = readKeyAndOperationId(operation, request, bytes, view, start, end);
  const options = bytes[start + 1];
  const hasPromise =
    opcode === Opcode.query && (options & RequestOption.expected) !== 0 && request.target.identity !== undefined;
  if (hasPromise && at !== -1) {
    if (at + BALLOT_BYTES > end) throw new ProtocolError('bad-request', at, 'the promise of a query is cut');
    operation.senderPromise = { ballot: readBallot(view, at), epoch: request.epoch };
    at += BALLOT_BYTES;
  }
  const isExpiryValid = (options & RequestOption.expiresAt) === 0 || (hasValue && (options & RequestOption.ttl) === 0);
  if (at !== -1 && isExpiryValid && readExpectedAndNewValue(operation, opcode, options, bytes, view, at, end)) return;
  decodeSerialRequest(bytes, view, start, end, isCas, hasValue);
  throw new ProtocolError('bad-request', start, 'a serial request is malformed');
}

/**
 * Decodes a request's options, key, expiry and operation id. Returns the offset after them, or -1 if they are
 * malformed.
 */
function readKeyAndOperationId(
  operation: SerialOperation,
  request: Request,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): number {
  let at = start + KEY_REQUEST_FIXED_BYTES;
  if (at > end || bytes[start] !== Consistency.serial) return -1;
  const { opcode } = request;
  const options = bytes[start + 1];
  const isRead = opcode === Opcode.get || opcode === Opcode.contains;
  const task = isRead ? 'read' : operationKindOfOpcode(opcode);
  operation.reset(task, (options & RequestOption.counter) === 0 ? Namespace.key : Namespace.counter);
  operation.isInSpace = isForSpace(opcode);
  if ((options & RequestOption.repeated) !== 0) operation.onTriedElsewhere();
  at += operation.key.point(bytes, view, at, view.getUint16(start + 2, true)).length;
  const hasId = (options & RequestOption.operation) !== 0;
  const hasRange = hasId && operation.isWrite && (options & RequestOption.answered) !== 0;
  request.returnsExpiry = isRead && (options & RequestOption.deadline) !== 0;
  if ((options & EXPIRY_OPTION_BITS) !== 0) {
    if (at + TTL_BYTES > end || !isSafeU64(view, at)) return -1;
    if ((options & RequestOption.ttl) !== 0) request.ttlMs = readCounter(view, at);
    // An expiry of 0 is refused like one that is out of range.
    else request.expiresAtMs = readCounter(view, at) || -1;
    at += TTL_BYTES;
  }
  if (!hasId) return at > end ? -1 : at;
  if (at + OPERATION_ID_BYTES + (hasRange ? ANSWERED_BYTES : 0) > end || !isSafeU64(view, at)) return -1;
  operation.sequence = readCounter(view, at);
  operation.sessionLow = view.getInt32(at + 8, true);
  operation.sessionHigh = view.getInt32(at + 12, true);
  at += OPERATION_ID_BYTES;
  if (operation.sequence === 0 || !hasRange) return operation.sequence === 0 ? -1 : at;
  if (!isSafeU64(view, at) || !isSafeU64(view, at + 8)) return -1;
  operation.answeredAbove = readCounter(view, at);
  operation.answeredUpTo = readCounter(view, at + 8);
  return at + ANSWERED_BYTES;
}

/** Hot path. */
function operationKindOfOpcode(opcode: number): SerialOperationKind {
  if (opcode === Opcode.query || opcode === Opcode.spaceQuery || opcode === Opcode.spacePinned) return 'query';
  if (opcode === Opcode.execute || opcode === Opcode.spaceExecute) return 'execute';
  return opcode === Opcode.resolve ? 'resolve' : 'change';
}

/**
 * Decodes a request's expected value and new value into the operation's `change`. Returns false if they are malformed.
 */
function readExpectedAndNewValue(
  { change }: SerialOperation,
  opcode: number,
  options: number,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): boolean {
  const deletes = opcode === Opcode.delete || (options & RequestOption.deletes) !== 0;
  const mustExist = (options & RequestOption.expected) !== 0;
  let at = start;
  if (opcode === Opcode.change) {
    change.read(bytes, view, at, end);
    return !deletes;
  }
  if (hasCommands(opcode)) {
    change.value.point(bytes, view, at, end - at);
    return !deletes && (options & EXPIRY_OPTION_BITS) === 0;
  }
  const effect = deletes ? Effect.remove : Effect.put;
  if (opcode === Opcode.cas) {
    change.reset(mustExist ? Condition.value : Condition.absent, effect, Expiry.at, Returns.refused);
    if (at + 4 > end || view.getUint32(at, true) > (mustExist ? end - at - 4 : 0)) return false;
    at += 4 + change.compared.point(bytes, view, at + 4, view.getUint32(at, true)).length;
  } else if (opcode === Opcode.set || opcode === Opcode.delete) {
    change.reset(Condition.none, effect, Expiry.at, Returns.nothing);
  } else return at === end;
  if (!deletes) at += change.value.point(bytes, view, at, end - at).length;
  return at === end;
}

/** Encodes the operation into `out` as a request body, for another node. The result is the rest of that body. Only a `query` may have a `promise`. */
export function writeOperation(operation: SerialOperation, out: OutgoingBuffer, promise?: Ballot): Span {
  const { task, opcode, key, change, sequence } = operation;
  if (task === 'add' || task === 'sum') {
    if (task === 'sum') out.append(encodeCounterGet(Consistency.quorum, key.subarray()));
    else appendAdd(operation, out);
    return NO_REST;
  }
  const { isWrite } = operation;
  const isCas = opcode === Opcode.cas;
  const isPut = task === 'change' && opcode !== Opcode.change && change.effect === Effect.put;
  const expires = isPut && change.expiresAtMs !== 0;
  const hasRange = isWrite && operation.answeredUpTo > operation.answeredAbove;
  const options =
    (expires ? RequestOption.expiresAt : 0) |
    (sequence === 0 ? 0 : RequestOption.operation) |
    (isWrite && operation.isRepeated ? RequestOption.repeated : 0) |
    ((isCas && change.condition === Condition.value) || promise !== undefined ? RequestOption.expected : 0) |
    (isCas && change.effect === Effect.remove ? RequestOption.deletes : 0) |
    (operation.namespace === Namespace.counter ? RequestOption.counter : 0) |
    (hasRange ? RequestOption.answered : 0) |
    (task === 'read' && operation.target?.returnsExpiry === true ? RequestOption.deadline : 0);
  const idBytes = (sequence === 0 ? 0 : OPERATION_ID_BYTES) + (hasRange ? ANSWERED_BYTES : 0);
  const promiseBytes = promise === undefined ? 0 : BALLOT_BYTES;
  const valueBytes = opcode === Opcode.change ? change.bytes : isCas ? 4 + change.compared.length : promiseBytes;
  const start = out.reserve(KEY_REQUEST_FIXED_BYTES + key.length + (expires ? TTL_BYTES : 0) + idBytes + valueBytes);
  const { bytes, view } = out;
  view.setUint32(start, Consistency.serial | (options << 8) | (key.length << 16), true);
  let at = key.copyTo(bytes, view, start + KEY_REQUEST_FIXED_BYTES);
  if (expires) {
    writeCounter(view, at, change.expiresAtMs);
    at += TTL_BYTES;
  }
  if (sequence !== 0) writeOperationIdAndAnsweredRange(operation, view, at, hasRange);
  at += idBytes;
  if (promise !== undefined) writeBallot(view, at, promise);
  if (opcode === Opcode.change) {
    change.write(bytes, view, at);
    return NO_REST;
  }
  if (isCas) {
    view.setUint32(at, change.compared.length, true);
    change.compared.copyTo(bytes, view, at + 4);
  }
  return change.value;
}

function writeOperationIdAndAnsweredRange(
  operation: SerialOperation,
  view: DataView,
  at: number,
  hasRange: boolean,
): void {
  writeCounter(view, at, operation.sequence);
  view.setInt32(at + 8, operation.sessionLow, true);
  view.setInt32(at + 12, operation.sessionHigh, true);
  if (!hasRange) return;
  writeCounter(view, at + OPERATION_ID_BYTES, operation.answeredAbove);
  writeCounter(view, at + OPERATION_ID_BYTES + 8, operation.answeredUpTo);
}

function appendAdd(operation: SerialOperation, out: OutgoingBuffer): void {
  const { amount, max, ttlMs, sequence, sessionLow, sessionHigh, answeredAbove, answeredUpTo, isRepeated } = operation;
  const { expiresAtMs } = operation.change;
  const name = operation.key.subarray();
  const id = { sequence, sessionLow: sessionLow >>> 0, sessionHigh: sessionHigh >>> 0 };
  const answered = answeredUpTo > answeredAbove ? { above: answeredAbove, upTo: answeredUpTo } : undefined;
  if (max === undefined) {
    appendSerialAdd(out, { name, amount, id, answered, isRepeated });
    appendLifetime(out, ttlMs, expiresAtMs);
  } else appendBoundedAdd(out, { name, amount, id, answered, isRepeated, max, ttlMs, expiresAtMs });
}

export function setOperationId(operation: SerialOperation, { sequence, sessionLow, sessionHigh }: OperationId): void {
  operation.sequence = sequence;
  operation.sessionLow = sessionLow | 0;
  operation.sessionHigh = sessionHigh | 0;
}
