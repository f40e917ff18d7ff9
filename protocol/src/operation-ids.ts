import type { BodyReader } from './body-reader.js';
import { viewOf } from './bytes.js';
import { readCounter, writeCounter } from './frame.js';
import type { WireStamp } from './stamp.js';

/** An operation id on the wire: u64 sequence, below 2^53 · u32 session low · u32 session high. */
export const OPERATION_ID_BYTES = 16;

/** Client sessions have the top bit set. Without it the session is a node number, and the id is a stamp. */
const CLIENT_SESSION = 0x80000000;

/**
 * Identifies one serial operation; every retry carries the same id (PROTOCOL.md, "Operation ids"). The sequence is a
 * Lamport counter, so that one number can bound all the ids that a state has forgotten.
 */
export interface OperationId {
  readonly sequence: number;
  readonly sessionLow: number;
  readonly sessionHigh: number;
}

/** The id of a plain write that falls back to a Paxos round: the stamp of its latest attempt. */
export function operationIdOfStamp({ counter, node }: WireStamp): OperationId {
  return { sequence: counter, sessionLow: node, sessionHigh: 0 };
}

/** The id of a client's operation. Each client draws its `sessionLow` and `sessionHigh` at random. */
export function clientOperationId(sequence: number, sessionLow: number, sessionHigh: number): OperationId {
  return { sequence, sessionLow: sessionLow >>> 0, sessionHigh: (sessionHigh | CLIENT_SESSION) >>> 0 };
}

/** Whether this is a valid id of a client's operation. */
export function isClientOperationId(id: OperationId): boolean {
  return id.sessionHigh >= CLIENT_SESSION && id.sequence > 0 && id.sequence <= Number.MAX_SAFE_INTEGER;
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

/** Reads an id from a body. Throws ProtocolError if its sequence is 0, or 2^53 or more. */
export function readSoundOperationId(body: BodyReader, view: DataView): OperationId {
  const id = readOperationId(view, body.skip(OPERATION_ID_BYTES, 'operation id'));
  if (id.sequence === 0 || id.sequence > Number.MAX_SAFE_INTEGER) body.fail(`operation id of sequence ${id.sequence}`);
  return id;
}

/** Size of one remembered operation: id 16, stamp of the result 10, u8 verdict, u8 zero. */
export const APPLIED_OPERATION_BYTES = 28;

const STAMP_AT = OPERATION_ID_BYTES;
const NODE_AT = STAMP_AT + 8;
const VERDICT_AT = NODE_AT + 2;

/**
 * The result of a remembered operation. `applied`: by its first attempt; `repeated`: by a retry; `cancelled`: by
 * `resolve`; `failed`: its comparison failed. Except for `applied`, the first attempt may still be in flight.
 */
export const SerialVerdict = { applied: 1, cancelled: 2, failed: 3, repeated: 4 } as const;

export interface AppliedOperation {
  readonly id: OperationId;
  /** Stamp of the version that the operation wrote. */
  readonly stamp: WireStamp;
  readonly verdict: number;
}

/**
 * The operations that a serial state remembers, oldest first, in wire format. A key with many writers has hundreds,
 * and each round reads and writes its state several times, so an object for each would dominate the cost of a round
 * (`bench -- cas` watches it).
 */
export type AppliedOperations = Uint8Array;

export const NO_OPERATIONS: AppliedOperations = new Uint8Array(0);

export function packOperations(operations: readonly AppliedOperation[]): AppliedOperations {
  const packed = new Uint8Array(operations.length * APPLIED_OPERATION_BYTES);
  const view = viewOf(packed);
  for (const [index, operation] of operations.entries()) {
    writeAppliedOperation(view, index * APPLIED_OPERATION_BYTES, operation);
  }
  return packed;
}

export function listOperations(operations: AppliedOperations): AppliedOperation[] {
  return Array.from({ length: countOperations(operations) }, (_, index) => operationAt(operations, index));
}

export function countOperations(operations: AppliedOperations): number {
  return operations.length / APPLIED_OPERATION_BYTES;
}

/** Index 0 is the oldest. */
export function operationAt(operations: AppliedOperations, index: number): AppliedOperation {
  const view = viewOf(operations);
  const at = index * APPLIED_OPERATION_BYTES;
  return {
    id: readOperationId(view, at),
    stamp: { counter: readCounter(view, at + STAMP_AT), node: view.getUint16(at + NODE_AT, true) },
    verdict: view.getUint8(at + VERDICT_AT),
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
  writeCounter(view, at + STAMP_AT, stamp.counter);
  view.setUint32(at + NODE_AT, stamp.node | (verdict << 16), true);
}

/** The highest sequence among the oldest `count` operations whose first attempt may still arrive, or 0. */
export function highestAwaited(operations: AppliedOperations, count: number): number {
  const view = viewOf(operations);
  let highest = 0;
  for (let at = 0; at < count * APPLIED_OPERATION_BYTES; at += APPLIED_OPERATION_BYTES) {
    if (view.getUint8(at + VERDICT_AT) !== SerialVerdict.applied) highest = Math.max(highest, readCounter(view, at));
  }
  return highest;
}

/**
 * Counts the oldest operations, up to `most`, whose sequence and stamp are both below `counter`. The stamp alone is
 * not enough: an operation that wrote nothing has no stamp, or that of the version it found, which may be hours old.
 */
export function countBelow(operations: AppliedOperations, counter: number, most: number): number {
  const view = viewOf(operations);
  let count = 0;
  for (let at = 0; count < most; at += APPLIED_OPERATION_BYTES, count++) {
    if (readCounter(view, at) >= counter || readCounter(view, at + STAMP_AT) >= counter) break;
  }
  return count;
}

/** The stamp counter of the oldest operation that has a stamp; 0 if none has. */
export function oldestCounter(operations: AppliedOperations): number {
  const view = viewOf(operations);
  for (let at = 0; at < operations.length; at += APPLIED_OPERATION_BYTES) {
    const counter = readCounter(view, at + STAMP_AT);
    if (counter !== 0) return counter;
  }
  return 0;
}

/** The highest sequence or stamp counter among the `count` operations at `view[start]`; 0 if there are none. Hot path. */
export function highestRemembered(view: DataView, start: number, count: number): number {
  let highest = 0;
  for (let at = start; at < start + count * APPLIED_OPERATION_BYTES; at += APPLIED_OPERATION_BYTES) {
    highest = Math.max(highest, readCounter(view, at), readCounter(view, at + STAMP_AT));
  }
  return highest;
}
