/**
 * Counters that alerts read. Prometheus sees no increase in the first value of a series, so an application gets its series
 * when it appears, before anything is refused.
 */
import type { Counter, Telemetry } from '../ports/telemetry.js';

/** The application is empty for keys that belong to none. */
export function refusedRangesOf(telemetry: Telemetry, application: string): Counter {
  const help = 'Ranges in the databases 0 to 15 that were refused because their index has no room.';
  return telemetry.counter('ranges_refused_total', help, { application });
}

export function oomErrorsOf(telemetry: Telemetry, database: number): Counter {
  return telemetry.counter('redis_oom_errors_total', 'OOM errors that Redis clients got.', { database });
}

export function refusedWritesOf(telemetry: Telemetry, application: string): Counter {
  const help = 'Writes to either store of an application that were refused at its limit.';
  return telemetry.counter('application_writes_refused_total', help, { application });
}
