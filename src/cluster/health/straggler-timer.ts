import { SWEEP_INTERVAL_MS } from '../../model/limits.js';
import type { Timer, Timers } from '../../ports/timers.js';

/** Times the wait for the last answers to a question that all members were asked. */
export class StragglerTimer {
  readonly #timers: Timers;
  #timer: Timer | undefined;

  /**
   * Calls `check` once a sweep, since a member may have gone silent. `isOver` is true in the last call, after `waitMs` in which this
   * node was not paused.
   */
  constructor(timers: Timers, waitMs: number, check: (isOver: boolean, waitedMs: number) => void) {
    this.#timers = timers;
    let waitedMs = 0;
    const tick = (): void => {
      waitedMs += SWEEP_INTERVAL_MS;
      this.#timer = waitedMs < waitMs ? timers.start(SWEEP_INTERVAL_MS, tick) : undefined;
      check(waitedMs >= waitMs, waitedMs);
    };
    this.#timer = timers.start(SWEEP_INTERVAL_MS, tick);
  }

  stop(): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
  }
}
