import type { Counter, Histogram, LogFields, LogLevel, Telemetry } from '../../../src/ports/telemetry.js';
import { failOnUnexpectedError } from './unexpected-errors.js';

/** Telemetry that discards everything, except that an unexpected error fails the run. */
export class NullTelemetry implements Telemetry {
  log(_level: LogLevel, event: string, fields?: LogFields): void {
    failOnUnexpectedError(event, fields);
  }

  counter(): Counter {
    return { value: 0 };
  }

  gauge(): void {}

  gauges(): void {}

  histogram(): Histogram {
    return { observe: () => {} };
  }
}
