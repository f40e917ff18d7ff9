import { MemDbError } from '@memdb/protocol';
import type { Clock } from '../ports.js';
import { abortedBeforeStartError } from '../request/failures.js';
import { onAbort } from '../request/on-abort.js';
import type { Plan } from './plan.js';

export interface WaitLimits {
  /** The caller's limit for the whole wait. */
  readonly timeoutMs: number;
  /** After this time, any request that fails ends the call. */
  readonly retriesMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Decides when a call that waits gives up, and with which error. */
export class Patience {
  readonly #clock: Clock;
  readonly #limits: WaitLimits;
  readonly #beganMs: number;
  readonly #giveUp: (error: MemDbError) => void;
  /** Call it when the wait is over. */
  readonly end: () => void;
  #lastError: MemDbError | undefined;

  /** Throws MemDbError if the signal has fired already. */
  constructor(clock: Clock, limits: WaitLimits, giveUp: (error: MemDbError) => void) {
    const { signal } = limits;
    if (signal?.aborted === true) throw abortedBeforeStartError(signal);
    this.#clock = clock;
    this.#limits = limits;
    this.#beganMs = clock.monotonicMs();
    this.#giveUp = giveUp;
    this.end = onAbort(signal, () => this.abort(signal?.reason));
  }

  abort(cause?: unknown): void {
    this.#giveUp(new MemDbError('aborted', 'The wait was aborted.', { outcome: 'not-applied', cause }));
  }

  /** Gives up if the time is over, and returns whether it has. */
  runsOut(plan: Plan): boolean {
    const { timeoutMs } = this.#limits;
    if (!plan.isDue(this.#beganMs + timeoutMs)) return false;
    const cause = this.#lastError;
    const why = cause === undefined ? '.' : `. The last request has failed: ${cause.message}`;
    const message = `The wait for the lock has ended after ${timeoutMs} ms (timeoutMs)${why}`;
    this.#giveUp(new MemDbError('timeout', message, { outcome: 'not-applied', cause }));
    return true;
  }

  onAnswer(): void {
    this.#lastError = undefined;
  }

  onFailure(error: MemDbError, isFinal: boolean): void {
    this.#lastError = error;
    if (isFinal || error.isLasting || this.#clock.monotonicMs() >= this.#beganMs + this.#limits.retriesMs)
      this.#giveUp(error);
  }
}
