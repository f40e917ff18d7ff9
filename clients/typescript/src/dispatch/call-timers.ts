import { Alarm } from '../connection/alarm.js';
import type { Turn } from '../connection/turn.js';
import type { Timers } from '../ports.js';
import type { Call } from '../request/call.js';

const INITIAL_CAPACITY = 256;
const NEVER: number = Number.POSITIVE_INFINITY;
/** A node counts as unresponsive after sending nothing for this long, or for a quarter of the timeout if less. */
const UNRESPONSIVE_AFTER_MS = 500;
const UNRESPONSIVE_TIMEOUT_DIVISOR = 4;

/**
 * Tells when a call needs attention: at its deadline, after a back-off, or when its node may be silent. One timer and a pass over an
 * array of times are far cheaper than a timer for each call. Hot path.
 */
export class CallTimers {
  readonly #calls: (Call | undefined)[] = [];
  readonly #free: number[] = [];
  #dueMs: Float64Array = new Float64Array(INITIAL_CAPACITY).fill(NEVER);
  readonly #turn: Turn;
  readonly #alarm: Alarm;
  /** The time for which `#alarm` is set. */
  #alarmMs: number = NEVER;
  readonly #onDue: (calls: readonly Call[]) => void;

  /** `onDue` must set a new time for each of its calls, or remove it. */
  constructor(turn: Turn, timers: Timers, onDue: (calls: readonly Call[]) => void) {
    this.#turn = turn;
    this.#alarm = new Alarm(timers);
    this.#onDue = onDue;
  }

  add(call: Call): void {
    call.slot = this.#free.pop() ?? this.#calls.length;
    this.#calls[call.slot] = call;
    if (call.slot === this.#dueMs.length) {
      const dueMs = new Float64Array(2 * call.slot).fill(NEVER);
      dueMs.set(this.#dueMs);
      this.#dueMs = dueMs;
    }
    this.scheduleCheck(call);
  }

  remove({ slot }: Call): void {
    this.#calls[slot] = undefined;
    this.#dueMs[slot] = NEVER;
    this.#free.push(slot);
  }

  /** Sets the time to check that its node responds, or `atMs` if that is earlier. */
  scheduleCheck(call: Call, atMs: number = NEVER): void {
    this.set(call, Math.min(atMs, this.#turn.nowMs() + silenceMsOf(call)));
  }

  /** Whether the next check would leave too little time for another node to answer. */
  isLastCheck(call: Call): boolean {
    return call.deadlineAt - this.#turn.nowMs() < 1.5 * silenceMsOf(call);
  }

  /** A call is due at its deadline at the latest. */
  set({ slot, deadlineAt }: Call, atMs: number): void {
    const dueMs = Math.min(atMs, deadlineAt);
    this.#dueMs[slot] = dueMs;
    if (dueMs < this.#alarmMs) this.#arm(dueMs);
  }

  /** Stops the timer, once the client is closed. */
  stop(): void {
    this.#alarm.stop();
    this.#alarmMs = NEVER;
  }

  #arm(atMs: number): void {
    this.#alarmMs = atMs;
    this.#alarm.start(Math.max(1, Math.ceil(atMs - this.#turn.nowMs())), this.#fire);
  }

  readonly #fire = (): void => {
    const nowMs = this.#turn.nowMs();
    const due: Call[] = [];
    let nextMs = NEVER;
    for (let slot = 0; slot < this.#calls.length; slot++) {
      const atMs = this.#dueMs[slot] as number;
      if (atMs <= nowMs) due.push(this.#calls[slot] as Call);
      else if (atMs < nextMs) nextMs = atMs;
    }
    this.#alarmMs = NEVER;
    if (nextMs !== NEVER) this.#arm(nextMs);
    this.#onDue(due);
  };
}

function silenceMsOf({ context }: Call): number {
  return Math.min(UNRESPONSIVE_AFTER_MS, context.timeoutMs / UNRESPONSIVE_TIMEOUT_DIVISOR);
}
