import { DEFAULT_TRACE_ONE_IN_N, SLOW_OPERATION_MS } from '../model/limits.js';
import type { Clock } from '../ports/clock.js';
import type { LogFields, Telemetry } from '../ports/telemetry.js';

const SLOW_OPERATION_WARNINGS_PER_SECOND_MAX = 10;

/** Logs sampled operations: slow ones as rate-limited `slow-operation` warnings, the others at level debug. */
export class OperationLog {
  readonly #clock: Clock;
  readonly #telemetry: Telemetry;
  /** One operation in this many is sampled (`log.sample`). Hot path. */
  sampleEvery: number = DEFAULT_TRACE_ONE_IN_N;
  /** An operation that takes at least this long is slow (`log.slow`). */
  slowMs: number = SLOW_OPERATION_MS;
  #rateWindowStartMs = 0;
  #logged = 0;

  constructor(clock: Clock, telemetry: Telemetry) {
    this.#clock = clock;
    this.#telemetry = telemetry;
  }

  /**
   * Logs a sampled operation: as a warning if it was slow, else at debug level. `fields` is called only if a line is
   * written.
   */
  logOperation(fields: () => LogFields, tookMs: number): void {
    if (tookMs < this.slowMs) {
      if (this.#telemetry.isVerbose === false) return;
      this.#telemetry.log('debug', 'operation', { ...fields(), tookMs: Math.round(tookMs) });
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#rateWindowStartMs >= 1000) {
      this.#rateWindowStartMs = nowMs;
      this.#logged = 0;
    }
    if (this.#logged++ >= SLOW_OPERATION_WARNINGS_PER_SECOND_MAX) return;
    const message = `an operation of the sample took ${Math.round(tookMs)} ms here`;
    this.#telemetry.log('warn', 'slow-operation', { message, ...fields(), tookMs: Math.round(tookMs) });
  }
}
