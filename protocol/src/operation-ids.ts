import type { BodyReader } from './body-reader.js';
import { viewOf } from './bytes.js';
import { readCounter, writeCounter } from './frame.js';
import type { WireStamp } from './stamp.js';

/** Encoded size of an operation id: a u64 sequence number below 2^53, then the session id as low and high u32. */
export const OPERATION_ID_BYTES = 16;

/** The bit of an operation id's session that marks it as a client's. Ids that nodes generate leave it clear. */
const CLIENT_SESSION_BIT = 0x80000000;

/**
 * Identifies one serial (Paxos) operation, so that its retries can be deduplicated (PROTOCOL.md, "Operation ids").
 * `sequence` is a Lamport counter, so a key can summarise all the ids that it has forgotten by the highest one.
 */
export interface OperationId {
  readonly sequence: number;
  readonly sessionLow: number;
  readonly sessionHigh: number;
}

/** Derives an operation id from a write's Lamport timestamp, for an ordinary write that has to go through Paxos. */
export function operationIdOfStamp({ counter, node }: WireStamp): OperationId {
  return { sequence: counter, sessionLow: node, sessionHigh: 0 };
}

/** The id of a client's operation. Each client draws its `sessionLow` and `sessionHigh` at random. */
export function clientOperationId(sequence: number, sessionLow: number, sessionHigh: number): OperationId {
  return { sequence, sessionLow: sessionLow >>> 0, sessionHigh: (sessionHigh | CLIENT_SESSION_BIT) >>> 0 };
}

/** Whether this is a valid id of a client's operation. */
export function isClientOperationId(id: OperationId): boolean {
  return id.sessionHigh >= CLIENT_SESSION_BIT && id.sequence > 0 && id.sequence <= Number.MAX_SAFE_INTEGER;
}

export function writeOperationId(view: DataView, offset: number, id: OperationId): void {
  writeCounter(view, offset, id.sequence);
  view.setUint32(offset + 8, id.sessionLow, true);
  view.setUint32(offset + 12, id.sessionHigh, true);
}

export function readOperationId(view: DataView, offset: number): OperationId {
  return {
    sequence: readCounter(view, offset),
    sessionLow: view.getUint32(offset + 8, true),
    sessionHigh: view.getUint32(offset + 12, true),
  };
}

/** Reads and validates an operation id. Throws ProtocolError if its sequence number is 0, or 2^53 or more. */
export function readSoundOperationId(body: BodyReader, view: DataView): OperationId {
  const id = readOperationId(view, body.skip(OPERATION_ID_BYTES, 'operation id'));
  if (id.sequence === 0 || id.sequence > Number.MAX_SAFE_INTEGER) body.fail(`operation id of sequence ${id.sequence}`);
  return id;
}

/** Encoded size of one entry in a key's list of recent operations: id (16), timestamp (10), outcome (1), zero (1). */
export const APPLIED_OPERATION_BYTES = 28;

const STAMP_OFFSET = OPERATION_ID_BYTES;
const STAMP_NODE_OFFSET = STAMP_OFFSET + 8;
const OUTCOME_OFFSET = STAMP_NODE_OFFSET + 2;

/**
 * The recorded outcome of a Paxos operation. `applied`: its first attempt took effect. `repeated`: a retry took effect.
 * `cancelled`: a `resolve` request cancelled it. `failed`: it has changed nothing. In all cases but `applied`, the first
 * attempt may still be in flight.
 *
 * An entry may be a summary, which stands for the dropped ids of its session up to its own sequence.
 * `forgottenRetries`: the key refuses their retries. `forgotten`: it refuses their first attempts too.
 */
export const SerialVerdict = {
  applied: 1,
  cancelled: 2,
  failed: 3,
  repeated: 4,
  forgottenRetries: 5,
  forgotten: 6,
} as const;

/** A finished operation with its outcome, which a key's Paxos state remembers in order to deduplicate retries. */
export interface AppliedOperation {
  readonly id: OperationId;
  /** Stamp of the version that the operation wrote. */
  readonly stamp: WireStamp;
  readonly verdict: number;
}

/**
 * The recent operations that a key's Paxos state remembers to deduplicate retries, oldest first. They stay in wire
 * format, because a busy key has hundreds, and an object for each would dominate the cost of a Paxos round
 * (`bench -- cas` measures it).
 */
export type AppliedOperations = Uint8Array;

export const NO_OPERATIONS: AppliedOperations = new Uint8Array(0);

/** Encodes a list of finished operations in wire format. */
export function packOperations(operations: readonly AppliedOperation[]): AppliedOperations {
  const packed = new Uint8Array(operations.length * APPLIED_OPERATION_BYTES);
  const view = viewOf(packed);
  for (const [index, operation] of operations.entries()) {
    writeAppliedOperation(view, index * APPLIED_OPERATION_BYTES, operation);
  }
  return packed;
}

/** Decodes a wire-format list of finished operations into objects. */
export function listOperations(operations: AppliedOperations): AppliedOperation[] {
  return Array.from({ length: countOperations(operations) }, (_, index) => operationAt(operations, index));
}

export function countOperations(operations: AppliedOperations): number {
  return operations.length / APPLIED_OPERATION_BYTES;
}

/** Decodes the operation at `index` of a wire-format list. Index 0 is the oldest. */
export function operationAt(operations: AppliedOperations, index: number): AppliedOperation {
  const view = viewOf(operations);
  const at = index * APPLIED_OPERATION_BYTES;
  return {
    id: readOperationId(view, at),
    stamp: { counter: readCounter(view, at + STAMP_OFFSET), node: view.getUint16(at + STAMP_NODE_OFFSET, true) },
    verdict: view.getUint8(at + OUTCOME_OFFSET),
  };
}

/** The index of the operation with this id, or -1. */
export function findOperation(
  operations: AppliedOperations,
  { sequence, sessionLow, sessionHigh }: OperationId,
): number {
  const view = viewOf(operations);
  const low = sequence >>> 0;
  for (let at = 0; at < operations.length; at += APPLIED_OPERATION_BYTES) {
    if (view.getUint32(at, true) !== low || readCounter(view, at) !== sequence) continue;
    if (view.getUint32(at + 8, true) !== sessionLow || view.getUint32(at + 12, true) !== sessionHigh) continue;
    return at / APPLIED_OPERATION_BYTES;
  }
  return -1;
}

export function writeAppliedOperation(view: DataView, at: number, { id, stamp, verdict }: AppliedOperation): void {
  writeOperationId(view, at, id);
  writeCounter(view, at + STAMP_OFFSET, stamp.counter);
  view.setUint32(at + STAMP_NODE_OFFSET, stamp.node | (verdict << 16), true);
}

/**
 * The highest sequence number among those of the oldest `count` operations whose first attempt may still be in flight;
 * 0 if there is none.
 */
export function highestAwaited(operations: AppliedOperations, count: number): number {
  const view = viewOf(operations);
  let highest = 0;
  for (let at = 0; at < count * APPLIED_OPERATION_BYTES; at += APPLIED_OPERATION_BYTES) {
    if (view.getUint8(at + OUTCOME_OFFSET) !== SerialVerdict.applied)
      highest = Math.max(highest, readCounter(view, at));
  }
  return highest;
}

/**
 * Counts the leading (oldest) operations, at most `most`, whose sequence number and timestamp are both below the
 * Lamport counter `counter`. The timestamp alone would not show an operation's age: one that wrote nothing has no
 * timestamp, or that of the much older version which it read.
 */
export function countBelow(operations: AppliedOperations, counter: number, most: number): number {
  const view = viewOf(operations);
  let count = 0;
  for (let at = 0; count < most; at += APPLIED_OPERATION_BYTES, count++) {
    if (readCounter(view, at) >= counter || readCounter(view, at + STAMP_OFFSET) >= counter) break;
  }
  return count;
}

/** The Lamport counter in the timestamp of the oldest operation that has a timestamp; 0 if none has one. */
export function oldestCounter(operations: AppliedOperations): number {
  const view = viewOf(operations);
  for (let at = 0; at < operations.length; at += APPLIED_OPERATION_BYTES) {
    const counter = readCounter(view, at + STAMP_OFFSET);
    if (counter !== 0) return counter;
  }
  return 0;
}

/**
 * The highest Lamport counter in the ids and timestamps of `count` encoded operations at `start`; 0 for none. Hot path.
 */
export function highestRemembered(view: DataView, start: number, count: number): number {
  let highest = 0;
  for (let at = start; at < start + count * APPLIED_OPERATION_BYTES; at += APPLIED_OPERATION_BYTES) {
    highest = Math.max(highest, readCounter(view, at), readCounter(view, at + STAMP_OFFSET));
  }
  return highest;
}
