import { channel } from 'node:diagnostics_channel';
import type { ManagerTelemetry } from '../options.js';

/** Errors become answers in many places that have no manager at hand: batches, streams, and answers that are kept. */
const UNEXPECTED_ERRORS = channel('memdb:manager:unexpected-error');
const reported: WeakSet<object> = new WeakSet();

/** Reports an error that no request should cause, once. The caller ends the request. */
export function reportUnexpected(error: unknown): void {
  if (error instanceof Object) {
    if (reported.has(error)) return;
    reported.add(error);
  }
  UNEXPECTED_ERRORS.publish(error);
}

/** Logs and counts the unexpected errors of this process, until the returned function is called. */
export function logUnexpectedErrors(telemetry: Pick<ManagerTelemetry, 'log' | 'counter'>): () => void {
  const count = telemetry.counter('manager_unexpected_errors_total', 'Errors of the manager that ended one request.');
  const log = (error: unknown): void => {
    count.value++;
    const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
    telemetry.log('error', 'unexpected-error', { door: 'manager', message });
  };
  UNEXPECTED_ERRORS.subscribe(log);
  return () => UNEXPECTED_ERRORS.unsubscribe(log);
}
