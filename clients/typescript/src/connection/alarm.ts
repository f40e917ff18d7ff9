import type { Timer, Timers } from '../ports.js';

/** A restartable one-shot timer: starting it again cancels the pending callback. */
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

  /** Schedules `callback` after `delayMs`, and cancels any callback that was still pending. */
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
