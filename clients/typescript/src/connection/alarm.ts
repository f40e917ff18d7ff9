import type { Timer, Timers } from '../ports.js';

/** Holds at most one running timer. */
export class Alarm {
  readonly #timers: Timers;
  #timer: Timer | undefined = undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** True from `start` until the alarm fires or is stopped. */
  get isRunning(): boolean {
    return this.#timer !== undefined;
  }

  /** Replaces the running timer, if there is one. */
  start(delayMs: number, callback: () => void): void {
    this.stop();
    this.#timer = this.#timers.start(delayMs, () => {
      this.#timer = undefined;
      callback();
    });
  }

  stop(): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
    this.#timer = undefined;
  }
}
