import { Alarm } from '../connection/alarm.js';
import type { Turn } from '../connection/turn.js';
import type { Timers } from '../ports.js';
import { Operation } from '../request/operation.js';

const INITIAL_CAPACITY = 256;
const NEVER: number = Number.POSITIVE_INFINITY;
/** A node counts as unresponsive after sending nothing for this long, or for a quarter of the timeout if less. */
const UNRESPONSIVE_AFTER_MS = 500;
const UNRESPONSIVE_TIMEOUT_DIVISOR = 4;

/**
 * Reuses operation objects, and calls `onDue` when one needs attention: at its deadline, after a back-off, or when its
 * node may be silent. One timer and a pass over an array of times are far cheaper than a timer for each operation.
 */
export class OperationPool {
  readonly #operations: Operation[] = [];
  #free: Int32Array = new Int32Array(INITIAL_CAPACITY);
  #freeCount = 0;
  #taken = 0;
  #dueMs: Float64Array = new Float64Array(INITIAL_CAPACITY).fill(NEVER);
  readonly #turn: Turn;
  readonly #alarm: Alarm;
  /** The time for which `#alarm` is set. */
  #alarmMs: number = NEVER;
  readonly #onDue: (operation: Operation, nowMs: number) => void;

  /** `onDue` is called when an operation's timer fires. It must set a new timer or return the operation to the pool. */
  constructor(turn: Turn, timers: Timers, onDue: (operation: Operation, nowMs: number) => void) {
    this.#turn = turn;
    this.#alarm = new Alarm(timers);
    this.#onDue = onDue;
  }

  /** The number of operations in use. */
  get live(): number {
    return this.#operations.length - this.#freeCount;
  }

  /** The operations in use, in the order of their calls. */
  all(): Operation[] {
    return inCallOrder(this.#operations.filter(({ number }) => number !== 0));
  }

  take(): Operation {
    const operation =
      this.#freeCount > 0 ? (this.#operations[this.#free[--this.#freeCount] as number] as Operation) : this.#create();
    operation.number = ++this.#taken;
    return operation;
  }

  #create(): Operation {
    const index = this.#operations.length;
    if (index === this.#dueMs.length) this.#grow();
    const operation = new Operation(index);
    this.#operations.push(operation);
    return operation;
  }

  release(operation: Operation): void {
    operation.clear();
    this.#dueMs[operation.index] = NEVER;
    this.#free[this.#freeCount++] = operation.index;
  }

  /** Sets an operation's timer to its deadline, or to the earlier time to check that its node responds. Hot path. */
  scheduleNextCheck(operation: Operation): void {
    this.setDueTime(operation, Math.min(operation.deadlineAt, this.#turn.nowMs() + silenceMsOf(operation)));
  }

  /** Whether the next check would leave too little time for another node to answer. */
  isLastCheck(operation: Operation): boolean {
    return operation.deadlineAt - this.#turn.nowMs() < 1.5 * silenceMsOf(operation);
  }

  setDueTime(operation: Operation, atMs: number): void {
    this.#dueMs[operation.index] = atMs;
    if (atMs < this.#alarmMs) this.#armTimer(atMs);
  }

  /** Stops the timer, once the client is closed. */
  stop(): void {
    this.#alarm.stop();
    this.#alarmMs = NEVER;
  }

  #armTimer(atMs: number): void {
    this.#alarmMs = atMs;
    this.#alarm.start(Math.max(1, Math.ceil(atMs - this.#turn.nowMs())), this.#runDueOperations);
  }

  readonly #runDueOperations = (): void => {
    this.#alarmMs = NEVER;
    const nowMs = this.#turn.nowMs();
    for (let index = 0; index < this.#operations.length; index++) {
      if ((this.#dueMs[index] as number) <= nowMs) {
        this.#dueMs[index] = NEVER;
        this.#onDue(this.#operations[index] as Operation, nowMs);
      }
    }
    // A second pass, because `onDue` may have changed any of the times.
    let nextMs = NEVER;
    for (let index = 0; index < this.#operations.length; index++) {
      const atMs = this.#dueMs[index] as number;
      if (atMs < nextMs) nextMs = atMs;
    }
    if (nextMs < this.#alarmMs) this.#armTimer(nextMs);
  };

  #grow(): void {
    const length = this.#dueMs.length * 2;
    const dueMs = new Float64Array(length).fill(NEVER);
    dueMs.set(this.#dueMs);
    this.#dueMs = dueMs;
    const free = new Int32Array(length);
    free.set(this.#free);
    this.#free = free;
  }
}

function silenceMsOf({ timeoutMs }: Operation): number {
  return Math.min(UNRESPONSIVE_AFTER_MS, timeoutMs / UNRESPONSIVE_TIMEOUT_DIVISOR);
}

export function inCallOrder(operations: Operation[]): Operation[] {
  return operations.sort((one, other) => one.number - other.number);
}
