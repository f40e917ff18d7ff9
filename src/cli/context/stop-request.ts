import { onSignals, type ProcessSignal } from '../../platform/process/own-process.js';
import { SystemClock } from '../../platform/process/system-time.js';

/**
 * Signals closer together than this are one request: Ctrl-C below `npm start` arrives twice, from the terminal and
 * forwarded by npm.
 */
const sameRequestMs = 500;

/** What asked the process to end; `internal` is the process itself. */
export type StopCause = ProcessSignal | 'internal';

/**
 * Waits for the request to end: Ctrl-C, SIGTERM or a closed terminal. While it is open, Node.js does not end the
 * process by itself on these signals.
 */
export class StopRequest {
  /** Resolves with the first request. */
  readonly requested: Promise<StopCause>;
  readonly #disconnect: () => void;
  #resolve: (cause: StopCause) => void = () => {};
  readonly #clock: SystemClock = new SystemClock();
  #firstMs: number | undefined;
  #impatient = false;
  #onAgain: () => void = () => {};

  constructor(signals: readonly ProcessSignal[] = ['SIGTERM', 'SIGINT', 'SIGHUP']) {
    this.requested = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#disconnect = onSignals(signals, (signal) => this.#received(signal));
  }

  /** The process asks itself. */
  request(): void {
    this.#resolve('internal');
  }

  /** Calls `callback` for each signal that comes after a moment: the person is impatient. */
  onAgain(callback: () => void): void {
    this.#onAgain = callback;
    if (this.#impatient) callback();
  }

  close(): void {
    this.#disconnect();
  }

  #received(cause: StopCause): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#firstMs === undefined) {
      this.#firstMs = nowMs;
      this.#resolve(cause);
    } else if (nowMs - this.#firstMs >= sameRequestMs) {
      this.#impatient = true;
      this.#onAgain();
    }
  }
}
