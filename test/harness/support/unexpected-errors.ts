import { subscribe } from 'node:diagnostics_channel';
import type { LogFields } from '../../../src/ports/telemetry.js';
import { stackOf, UNEXPECTED_ERROR } from '../../../src/requests/error-boundary.js';

/** A node or manager outlives an unexpected error, but a test must not. The exception is an error with this word in its message. */
export const PLANTED = 'planted';

/** The error with which a run fails for this log line, if any. */
export function failureOfLine(event: string, fields: LogFields = {}): Error | undefined {
  if (event !== UNEXPECTED_ERROR || `${fields.message}`.split('\n', 1)[0].includes(PLANTED)) return undefined;
  return new Error(`an unexpected error at the door ${fields.door}: ${fields.message}`);
}

/** Fails the whole test file, since the code that logs would catch what is thrown at once. */
export function failOnUnexpectedError(event: string, fields?: LogFields): void {
  const failure = failureOfLine(event, fields);
  if (failure !== undefined)
    setImmediate(() => {
      throw failure;
    });
}

/** The first line in a program's output that fails its test. */
export function unexpectedErrorIn(output: string): string | undefined {
  return output.match(/^.*\bunexpected-error\b.*$/m)?.[0];
}

subscribe('memdb:manager:unexpected-error', (error) =>
  failOnUnexpectedError(UNEXPECTED_ERROR, { door: 'manager', message: stackOf(error) }),
);
