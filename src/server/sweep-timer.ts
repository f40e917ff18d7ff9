import { RESTING_SWEEP_INTERVAL_MS, SWEEP_INTERVAL_MS } from '../model/limits.js';
import type { Timer, Timers } from '../ports/timers.js';

/** More than a second, so that whatever counts sweeps since the last write has come to its end. */
const IDLE_SWEEPS_BEFORE_REST = 60;

export interface SweepTimerOptions {
  readonly timers: Timers;
  /** Gets the longest time that the timer was meant to wait. */
  readonly sweep: (intervalMs: number) => void;
  /** Whether anything needs frequent sweeps now. */
  readonly hasWork: () => boolean;
}

/** Runs a node's periodic checks, and less often while it rests: waking up costs more than the checks do. */
export class SweepTimer {
  readonly #options: SweepTimerOptions;
  #timer: Timer | undefined;
  #idleSweeps = 0;
  #intervalMs: number = SWEEP_INTERVAL_MS;

  constructor(options: SweepTimerOptions) {
    this.#options = options;
  }

  readonly run = (): void => {
    const { timers, sweep, hasWork } = this.#options;
    this.#idleSweeps = hasWork() ? 0 : this.#idleSweeps + 1;
    sweep(this.#intervalMs);
    this.#intervalMs = this.#idleSweeps < IDLE_SWEEPS_BEFORE_REST ? SWEEP_INTERVAL_MS : RESTING_SWEEP_INTERVAL_MS;
    this.#timer = timers.start(this.#intervalMs, this.run, 'tick');
  };

  /** Ends the rest if work has come. Hot path. */
  onTurn(): void {
    if (this.#idleSweeps < IDLE_SWEEPS_BEFORE_REST || !this.#options.hasWork()) return;
    this.stop();
    this.#timer = this.#options.timers.start(0, this.run);
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    this.#idleSweeps = 0;
  }
}
