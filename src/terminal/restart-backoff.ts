import { SystemClock, SystemTimers } from '../platform/process/system-time.js';

const PAUSE_MS_MIN = 500;
const PAUSE_MS_MAX = 30_000;
/** Once a process has stayed up for this long, its restart delay is reset to the minimum. */
const BACKOFF_RESET_UPTIME_MS = 60_000;

/** Exponential backoff for restarting a process that died. Create it when the process first starts. */
export class RestartBackoff {
  readonly #clock: SystemClock = new SystemClock();
  #startedMs: number = this.#clock.monotonicMs();
  #pauseMs: number = PAUSE_MS_MIN;

  /** Waits for the next restart delay, after passing its length to `announce`. */
  async wait(announce: (pauseMs: number) => void): Promise<void> {
    const pauseMs =
      this.#clock.monotonicMs() - this.#startedMs > BACKOFF_RESET_UPTIME_MS ? PAUSE_MS_MIN : this.#pauseMs;
    this.#pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX);
    announce(pauseMs);
    await new Promise<void>((resolve) => new SystemTimers().start(pauseMs, resolve));
    this.#startedMs = this.#clock.monotonicMs();
  }
}
