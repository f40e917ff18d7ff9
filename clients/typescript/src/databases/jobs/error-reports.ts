import type { MemDbError } from '@memdb/protocol';
import type { Clock } from '../../ports.js';
import { badArgument } from '../../request/failures.js';
import { quotedName } from '../../request/text.js';
import type { JobAttempt } from './job.js';

/** `job` is undefined for an error of the worker itself, such as a lost connection. The worker goes on after both. */
export type OnJobError = (error: unknown, job: JobAttempt | undefined) => void;

/** An outage would fail each request, so the worker's own errors with one code are reported this far apart. */
const SAME_ERROR_MS = 60_000;
const CAUSES_MAX = 4;

/** Brings the errors of a worker to the program's log. */
export class ErrorReports {
  readonly #queue: string;
  readonly #onError: OnJobError;
  readonly #clock: Clock;
  readonly #reportedMs: Map<string, number> = new Map();

  /** Throws MemDbError. */
  constructor(queue: string, onError: OnJobError | undefined, clock: Clock) {
    if (onError !== undefined && typeof onError !== 'function') throw badArgument('onError is a function.');
    this.#queue = queue;
    this.#onError = onError ?? this.#print;
    this.#clock = clock;
  }

  /** An `onError` that fails must not stop the worker. */
  ofJob(error: unknown, job: JobAttempt | undefined): void {
    Promise.try(this.#onError, error, job).catch((thrown) =>
      this.#print(new AggregateError([thrown, error], 'onError has failed.'), job),
    );
  }

  ofWorker(error: MemDbError): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#reportedMs.get(error.code) ?? Number.NEGATIVE_INFINITY) < SAME_ERROR_MS) return;
    this.#reportedMs.set(error.code, nowMs);
    this.ofJob(error, undefined);
  }

  readonly #print: OnJobError = (error, job) => {
    const queue = JSON.stringify(this.#queue);
    const subject =
      job === undefined
        ? `a request of the worker of the queue ${queue}`
        : `attempt ${job.attempt} of the job ${job.id} in the queue ${queue} of the space ${quotedName(job.space.name)}`;
    console.error('%s', `MemDB: ${subject} has failed:`, error);
  };
}

/** What a job keeps of an error: its message, those of its causes, and its stack. Its other fields may hold secrets. */
export function errorTextOf(error: unknown): string {
  try {
    if (!Error.isError(error)) return typeof error === 'string' ? error : (JSON.stringify(error) ?? String(error));
    const lines = [String(error)];
    for (let { cause } = error; Error.isError(cause) && lines.length <= CAUSES_MAX; { cause } = cause)
      lines.push(`caused by ${cause}`);
    return [...lines, ...(error.stack?.match(/^ {4}at .*/gm) ?? [])].join('\n');
  } catch {
    return 'The handler has thrown something that cannot be shown as text.';
  }
}
