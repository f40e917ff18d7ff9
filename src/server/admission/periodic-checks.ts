import type { Timer, Timers } from '../../ports/timers.js';

/** Runs the checks of many connections on one timer. They count calls and not time, so a pause of the node is blamed on no client. */
export class PeriodicChecks {
  readonly #timers: Timers;
  readonly #intervalMs: number;
  readonly #checks: Set<() => boolean> = new Set();
  #timer: Timer | undefined;

  constructor(timers: Timers, intervalMs: number) {
    this.#timers = timers;
    this.#intervalMs = intervalMs;
  }

  /** Calls `check` until it returns false. */
  add(check: () => boolean): void {
    this.#checks.add(check);
    this.#timer ??= this.#timers.start(this.#intervalMs, this.#run);
  }

  readonly #run = (): void => {
    for (const check of this.#checks) if (!check()) this.#checks.delete(check);
    this.#timer = this.#checks.size === 0 ? undefined : this.#timers.start(this.#intervalMs, this.#run);
  };
}
