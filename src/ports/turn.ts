import type { Clock } from './clock.js';
import type { Timers } from './timers.js';

/**
 * Batches the output of one event loop iteration (a turn). A component with something to send or write calls `wake`. At
 * the end of the turn each registered callback (a stage) runs once, in the order of registration.
 */
export class Turn {
  readonly #timers: Timers;
  readonly #clock: Clock;
  #stages: (() => void)[] = [];
  #isEndScheduled = false;
  /**
   * True while the end-of-turn callbacks run. Reading the clock then must not schedule them again, or the event loop
   * would never be idle.
   */
  #isEnding = false;
  #nowMs = 0;
  #wallMs = 0;
  #beginMs = 0;

  constructor(timers: Timers, clock: Clock) {
    this.#timers = timers;
    this.#clock = clock;
  }

  addStage(stage: () => void): void {
    this.#stages.push(stage);
  }

  /** For a stage that gives work to the others. */
  addFirstStage(stage: () => void): void {
    this.#stages = [stage, ...this.#stages];
  }

  /**
   * Monotonic milliseconds, cached for each event loop iteration, since reading the clock costs more than a key lookup.
   */
  get nowMs(): number {
    if (this.#nowMs === 0) {
      this.#nowMs = this.#clock.monotonicMs();
      if (!this.#isEnding) this.wake();
    }
    return this.#nowMs;
  }

  /** Unix milliseconds for expiry checks. Read at most once a turn, so that all checks in the turn agree. */
  get wallMs(): number {
    if (this.#wallMs === 0) {
      this.#wallMs = this.#clock.wallMs();
      if (!this.#isEnding) this.wake();
    }
    return this.#wallMs;
  }

  /** The Unix milliseconds from which a new TTL counts: `wallMs`, adjusted if the clocks differ. Read once a turn. */
  get beginMs(): number {
    if (this.#beginMs === 0) {
      this.#beginMs = this.#clock.beginMs?.() ?? this.wallMs;
      if (!this.#isEnding) this.wake();
    }
    return this.#beginMs;
  }

  wake(): void {
    if (this.#isEndScheduled) return;
    this.#isEndScheduled = true;
    this.#timers.endOfTurn(this.#runEndOfTurnCallbacks);
  }

  #forgetTime(): void {
    this.#nowMs = 0;
    this.#wallMs = 0;
    this.#beginMs = 0;
  }

  readonly #runEndOfTurnCallbacks = (): void => {
    // Cleared first: a stage that makes work for an earlier stage wakes the turn again.
    this.#isEndScheduled = false;
    this.#forgetTime();
    this.#isEnding = true;
    for (const stage of this.#stages) stage();
    this.#isEnding = false;
    this.#forgetTime();
  };
}
