import { onSignals, type ProcessSignal } from '../platform/process/own-process.js';
import { SystemClock } from '../platform/process/system-time.js';

/**
 * Signals closer together than this count as one. Under `npm start`, Ctrl-C arrives twice: from the terminal, and
 * forwarded by npm.
 */
const duplicateSignalWindowMs = 500;

/** What asked the process to end; `internal` is the process itself. */
export type StopCause = ProcessSignal | 'internal';

/**
 * Waits for a request to stop: Ctrl-C, SIGTERM or a closed terminal. Until `close`, these signals do not end the
 * process.
 */
export class StopRequest {
  /** Resolves with the cause of the first stop request. */
  readonly requested: Promise<StopCause>;
  readonly #disconnect: () => void;
  #resolve: (cause: StopCause) => void = () => {};
  readonly #clock: SystemClock = new SystemClock();
  #firstMs: number | undefined;
  #wasRepeated = false;
  #onRepeatedSignal: () => void = () => {};

  constructor(signals: readonly ProcessSignal[] = ['SIGTERM', 'SIGINT', 'SIGHUP']) {
    this.requested = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#disconnect = onSignals(signals, (signal) => this.#onStopCause(signal));
  }

  /** Requests the stop from inside the process. */
  request(): void {
    this.#resolve('internal');
  }

  /** Calls `callback` for each stop signal after the first, and at once if a second one has already arrived. */
  onRepeatedSignal(callback: () => void): void {
    this.#onRepeatedSignal = callback;
    if (this.#wasRepeated) callback();
  }

  close(): void {
    this.#disconnect();
  }

  #onStopCause(cause: StopCause): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#firstMs === undefined) {
      this.#firstMs = nowMs;
      this.#resolve(cause);
    } else if (nowMs - this.#firstMs >= duplicateSignalWindowMs) {
      this.#wasRepeated = true;
      this.#onRepeatedSignal();
    }
  }
}
