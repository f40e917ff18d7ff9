import {
  APPLIED_OPERATION_BYTES,
  type AppliedOperation,
  type AppliedOperations,
  briefBytes,
  countBelow,
  countOperations,
  findOperation,
  highestAwaited,
  Namespace,
  NO_OPERATIONS,
  type OperationId,
  oldestCounter,
  operationAt,
  REGISTER_NUMBER_BYTES,
  SERIAL_OPERATIONS_MIN,
  type SerialState,
  writeAppliedOperation,
} from '@memdb/protocol';
import { viewOf } from '../model/view-of.js';
import { resultsOf } from './register.js';

/** Quick enough: 1023 shrink to 63 within 320 more. */
const FORGOTTEN_PER_ADDED = 4;

const NO_RESULTS = new Uint8Array(0);

/** What a state is to remember. */
export interface Kept {
  /** So many operations at most, `SERIAL_OPERATIONS_MIN` or more. */
  readonly most: number;
  /** Those named, and applied, below this counter are old: the last few of them are enough. */
  readonly old: number;
}

/**
 * The operations that a state remembers, while a round applies more. They are copied once for each round and not for each
 * operation, since a key with hundreds of writers remembers hundreds.
 */
export class RememberedOperations {
  #operations: AppliedOperations;
  /** The results of the operations on a register; undefined for a key. */
  #results: Uint8Array | undefined;
  #forgotten: number;
  /** How many may be added. */
  readonly #roundSize: number;
  /** Memory of this round, in which `#operations` has room behind it; undefined until one is added. */
  #room: DataView | undefined;
  #resultsRoom: DataView | undefined;
  #hasChanged = false;

  constructor(namespace: number, state: SerialState, roundSize: number) {
    this.#operations = state.operations;
    this.#results = namespace === Namespace.counter ? resultsOf(state) : undefined;
    this.#forgotten = state.forgotten;
    this.#roundSize = roundSize;
  }

  /** Whether any was added since the state was read, or all were forgotten. */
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

  /** The highest sequence among the forgotten ones whose first copy may be on its way still; 0 while none was forgotten. */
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
   * Forgets the oldest, down to `most`, and those that are `old`; how far is kept, since guessing would apply one twice. A few for
   * each that may have been added: where one operation waits now many may be about to come back.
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

  /** Forgets all of them: those that were applied led to versions with counters up to `counter`, above their sequences. */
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
   * Up to which sequence an operation may have been applied that is not remembered any more, where the newest version has
   * this counter.
   *
   * A state that has forgotten the oldest remembers `SERIAL_OPERATIONS_MIN` at least; one that remembers fewer has all since it
   * forgot everything (`clear`). The node that applied an operation had a clock above its sequence, so the versions made
   * since have higher counters.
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
