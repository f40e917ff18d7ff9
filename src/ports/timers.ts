/** An opaque handle of a running timer. */
export interface Timer {
  readonly timerBrand?: never;
}

export interface Timers {
  /**
   * Calls `callback` once, no earlier than `delayMs` milliseconds from now. A `tick` of periodic work may come up to
   * 200 ms sooner, so that all of them share few wake-ups.
   */
  start(delayMs: number, callback: () => void, kind?: 'tick'): Timer;
  /** Stops a timer; stopping one that fired or was stopped does nothing. */
  stop(timer: Timer): void;
  /** Calls `callback` once the events that are ready now were handled, before the event loop waits again. */
  endOfTurn(callback: () => void): void;
}
