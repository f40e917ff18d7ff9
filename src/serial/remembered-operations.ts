import {
  APPLIED_OPERATION_BYTES,
  type AppliedOperation,
  type AppliedOperations,
  briefBytes,
  countBelow,
  countOperations,
  findOperation,
  highestAwaited,
  listOperations,
  Namespace,
  NO_OPERATIONS,
  type OperationId,
  oldestCounter,
  operationAt,
  REGISTER_NUMBER_BYTES,
  SERIAL_OPERATIONS_MIN,
  type SerialState,
  SerialVerdict,
  viewOf,
  type WireStamp,
  writeAppliedOperation,
} from '@memdb/protocol';
import { resultsOf } from './register.js';

/** A round forgets at most this many operations for each of its own. So 1023 shrink to 63 within 320 operations. */
const FORGOTTEN_PER_ADDED = 4;

/** The high half of a session numbers a node's connections up to here (PROTOCOL.md, "Operation ids"). */
export const CONNECTIONS_MAX: number = 2 ** 31 - 1;

const NO_RESULTS = new Uint8Array(0);

/** How many operations a state should remember; see `SerialCoordinator.remembers`. */
export interface Kept {
  /** The upper limit, at least `SERIAL_OPERATIONS_MIN`. */
  readonly most: number;
  /** Operations whose id and stamp are below this Lamport counter are forgotten, down to `SERIAL_OPERATIONS_MIN`. */
  readonly old: number;
}

/**
 * The operations that a state remembers, while a round adds to them. The list is copied once per round and not per
 * operation, since a key with hundreds of writers remembers hundreds.
 */
export class RememberedOperations {
  #operations: AppliedOperations;
  /** The results of the operations on a register; undefined for a key. */
  #results: Uint8Array | undefined;
  #forgotten: number;
  /** Operations in this round, so the most that can be added. */
  readonly #roundSize: number;
  /** This round's copy of the list, with room to append; undefined until an operation is added. */
  #room: DataView | undefined;
  #resultsRoom: DataView | undefined;
  #hasChanged = false;

  constructor(namespace: number, state: SerialState, roundSize: number) {
    this.#operations = state.operations;
    this.#results = namespace === Namespace.counter ? resultsOf(state) : undefined;
    this.#forgotten = state.forgotten;
    this.#roundSize = roundSize;
  }

  /** Whether any operation was added or forgotten since the state was read. */
  get hasChanged(): boolean {
    return this.#hasChanged;
  }

  get operations(): AppliedOperations {
    return this.#operations;
  }

  /** In the order of `operations`; empty but for a register. */
  get results(): Uint8Array {
    return this.#results ?? NO_RESULTS;
  }

  /** The highest sequence of a forgotten operation whose first attempt may still arrive; 0 if none was forgotten. */
  get forgotten(): number {
    return this.#forgotten;
  }

  /** The index of an operation, 0 for the oldest; -1 when it is not remembered. */
  find(id: OperationId): number {
    return findOperation(this.#operations, id);
  }

  at(index: number): AppliedOperation {
    return operationAt(this.#operations, index);
  }

  /** Whether a remembered operation wrote or found the version with this stamp. */
  hasVersion(stamp: WireStamp): boolean {
    const { counter, node } = stamp;
    return listOperations(this.#operations).some((one) => one.stamp.counter === counter && one.stamp.node === node);
  }

  /** Whether a later operation of the same connection was applied; false if the id names no connection. */
  hasLater({ sequence, sessionLow, sessionHigh }: OperationId): boolean {
    if (sessionHigh === 0 || sessionHigh > CONNECTIONS_MAX) return false;
    const view = viewOf(this.#operations);
    for (let index = countOperations(this.#operations) - 1; index >= 0; index--) {
      if (view.getUint32(index * APPLIED_OPERATION_BYTES + 12, true) !== sessionHigh) continue;
      const { id, verdict } = this.at(index);
      const isApplied = verdict === SerialVerdict.applied || verdict === SerialVerdict.repeated;
      if (isApplied && id.sessionLow === sessionLow) return id.sequence > sequence;
    }
    return false;
  }

  /** The value of the register after that add. */
  resultAt(index: number): bigint {
    return viewOf(this.results).getBigInt64(index * REGISTER_NUMBER_BYTES, true);
  }

  /** Remembers an operation; `result` is the value of a register after it. */
  add(operation: AppliedOperation, result = 0n): void {
    const end = this.#operations.length;
    this.#room ??= roomBehind(this.#operations, this.#roundSize * APPLIED_OPERATION_BYTES);
    writeAppliedOperation(this.#room, end, operation);
    this.#operations = bytesOf(this.#room, end + APPLIED_OPERATION_BYTES);
    this.#hasChanged = true;
    if (this.#results === undefined) return;
    const resultsEnd = this.#results.length;
    this.#resultsRoom ??= roomBehind(this.#results, this.#roundSize * REGISTER_NUMBER_BYTES);
    this.#resultsRoom.setBigInt64(resultsEnd, result, true);
    this.#results = bytesOf(this.#resultsRoom, resultsEnd + REGISTER_NUMBER_BYTES);
  }

  /**
   * Forgets the oldest operations down to `most`, and those that are `old`. `forgotten` records how far, so that none
   * is applied twice. The list shrinks gradually, because a small round may be followed by the retries of many clients.
   */
  keep({ most, old }: Kept): void {
    const count = countOperations(this.#operations);
    const droppedMax = Math.min(count - SERIAL_OPERATIONS_MIN, FORGOTTEN_PER_ADDED * this.#roundSize);
    if (droppedMax <= 0) return;
    const dropped = Math.max(Math.min(count - most, droppedMax), countBelow(this.#operations, old, droppedMax));
    if (dropped <= 0) return;
    // 1 is below every sequence. It says that operations were forgotten, though none of them was awaited.
    this.#forgotten = Math.max(this.#forgotten, highestAwaited(this.#operations, dropped), 1);
    this.#operations = this.#operations.subarray(dropped * APPLIED_OPERATION_BYTES);
    this.#results = this.#results?.subarray(dropped * REGISTER_NUMBER_BYTES);
    this.#hasChanged = true;
  }

  /**
   * Forgets all operations. `counter` is that of the newest version, which is above the sequence of each applied one.
   */
  clear(counter: number): void {
    const awaited = highestAwaited(this.#operations, countOperations(this.#operations));
    this.#forgotten = Math.max(this.#forgotten, counter, awaited);
    this.#operations = NO_OPERATIONS;
    if (this.#results !== undefined) this.#results = NO_RESULTS;
    this.#room = undefined;
    this.#resultsRoom = undefined;
    this.#hasChanged = true;
  }

  /**
   * The highest sequence that an applied and then forgotten operation can have; `counter` is that of the newest
   * version.
   *
   * `keep` leaves at least `SERIAL_OPERATIONS_MIN` operations, so a shorter list is complete since the last `clear`.
   * Otherwise the oldest remembered version is the bound: the node that applied an operation had a clock above its
   * sequence, so all later versions have higher counters.
   */
  forgottenUpTo(counter: number): number {
    const areAll = this.#forgotten === 0 || countOperations(this.#operations) < SERIAL_OPERATIONS_MIN;
    if (areAll) return this.#forgotten;
    return Math.max(this.#forgotten, oldestCounter(this.#operations) || counter);
  }
}

/** A copy of `bytes` with room for `more` behind it. */
function roomBehind(bytes: Uint8Array, more: number): DataView {
  const room = briefBytes(bytes.length + more);
  room.set(bytes);
  return viewOf(room);
}

function bytesOf({ buffer, byteOffset }: DataView, length: number): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length);
}
