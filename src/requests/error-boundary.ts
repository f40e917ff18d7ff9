import type { Counter, LogFields, Telemetry } from '../ports/telemetry.js';
import { StorageError } from '../storage/log/storage-error.js';

/** The event of the log line for an error that has cost one connection or request. */
export const UNEXPECTED_ERROR = 'unexpected-error';

/** Where such an error arose. A `peer` forwards for its clients, and a `proposer` runs their commands. */
type Door = 'native' | 'redis' | 'sentinel' | 'health' | 'peer' | 'proposer';

/** The text of anything that was thrown, with its stack. */
export function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

/** Logs and counts an error of MemDB's own that has changed no stored state. */
export function reportUnexpected(telemetry: Telemetry, door: Door, stack: string, fields?: LogFields): void {
  unexpectedErrorsOf(telemetry).value++;
  telemetry.log('error', UNEXPECTED_ERROR, { door, ...fields, message: stack });
}

function unexpectedErrorsOf(telemetry: Telemetry): Counter {
  return telemetry.counter('unexpected_errors_total', 'Errors of MemDB itself that ended one connection or request.');
}

/**
 * Decides what an unexpected error costs (docs/design/errors.md): a connection, or the node.
 *
 * Invariant: no error is contained after it has passed through code that changes the log, the index or Paxos state.
 * A door enters such code only by `changing`, or by a `try` whose `catch` is `endNode`.
 */
export class ErrorBoundary {
  readonly #telemetry: Telemetry;
  readonly #onFatal: (error: Error) => void;
  #hasEnded = false;

  constructor(telemetry: Telemetry, onFatal: (error: Error) => void) {
    this.#telemetry = telemetry;
    this.#onFatal = onFatal;
    // An alert on its increase needs the first zero.
    unexpectedErrorsOf(telemetry);
  }

  /** Reports an error of a door, whose caller then ends the connection or request. Damaged storage ends the node instead. */
  contain(door: Door, error: unknown, fields?: LogFields): void {
    if (this.#hasEnded) return;
    if (error instanceof StorageError) this.#end(error);
    else reportUnexpected(this.#telemetry, door, stackOf(error), fields);
  }

  /** Runs code that may change the log, the index or Paxos state. A request is decoded and checked before. */
  changing<Result>(change: () => Result): Result {
    try {
      return change();
    } catch (error) {
      return this.endNode(error);
    }
  }

  /** The `catch` of `changing`, for hot paths. It ends the node before it throws the error on, so that no promise can swallow that. */
  endNode(error: unknown): never {
    if (!this.#hasEnded) this.#end(error);
    throw error;
  }

  #end(error: unknown): void {
    this.#hasEnded = true;
    this.#onFatal(error instanceof Error ? error : new Error(String(error)));
  }
}
