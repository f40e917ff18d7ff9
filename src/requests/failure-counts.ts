import {
  APPLICATION_FULL_MESSAGE,
  DATABASE_FULL_MESSAGE,
  TOO_MANY_TOMBSTONES_MESSAGE,
} from '../model/eviction-policy.js';
import { isRead, OPERATIONS, operationName } from '../model/operation-table.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import { refusedRangesOf } from './refusal-counters.js';

/** Error codes that a well-formed request can get. */
const COMMON_ERROR_CODES = ['unavailable', 'overloaded'];
const WRITE_ERROR_CODES = ['storage-full', 'memory-full'];
/** In the metric, `memory-full` means the node. These are the labels for the limits of an application or a database, by message. */
const CODES_OF_OWN_LIMITS: ReadonlyMap<string | undefined, string> = new Map([
  [APPLICATION_FULL_MESSAGE, 'application-full'],
  [TOO_MANY_TOMBSTONES_MESSAGE, 'application-full'],
  [DATABASE_FULL_MESSAGE, 'database-full'],
]);
/** Rates are the mean of so many seconds, as in the manager. */
const RATE_WINDOW_SECONDS = 10;

interface Failure {
  readonly code: string;
  readonly outcome: string;
  readonly message?: string;
  /** Set for a range whose index has no room: whose keys it lists. */
  readonly application?: string;
}

/** The code under which the metric and the reports on clients show an error. */
export function reportedCodeOf({ code, message }: Pick<Failure, 'code' | 'message'>): string {
  return (code === 'memory-full' ? CODES_OF_OWN_LIMITS.get(message) : undefined) ?? code;
}

/** Operations that were answered with an error, by kind, code and outcome: `operations_failed_total`. */
export class FailureCounts {
  readonly #telemetry: Telemetry;
  readonly #counters: Map<string, Counter> = new Map();
  readonly #totalsByErrorCode: Map<string, number> = new Map();
  /** The failures by error code in each of the last seconds, the running one first. */
  readonly #recent: Map<string, number>[] = [new Map()];

  /**
   * Creates the series that alerts use with value 0, since Prometheus sees no increase in a series that begins at 1.
   */
  constructor(telemetry: Telemetry) {
    this.#telemetry = telemetry;
    refusedRangesOf(telemetry, '');
    for (const { name, effect } of OPERATIONS) {
      if (effect === undefined) continue;
      const writes = effect === 'writes';
      this.#getOrCreateCounter(name, 'timeout', writes ? 'unknown' : 'not-applied');
      for (const code of writes ? [...COMMON_ERROR_CODES, ...WRITE_ERROR_CODES] : COMMON_ERROR_CODES) {
        this.#getOrCreateCounter(name, code, 'not-applied');
      }
    }
  }

  /** Counts a failed operation by its error code and outcome. Opcodes that do not access client data are ignored. */
  count(opcode: number, failure: Failure): void {
    const { code, outcome, application } = failure;
    const operation = operationName(opcode);
    // A read that finds a collection has its answer: MGET, an export and the key browser go on from there.
    if (operation === undefined || (code === 'wrong-type' && isRead(opcode))) return;
    const reported = reportedCodeOf(failure);
    this.#getOrCreateCounter(operation, reported, outcome).value++;
    this.#recent[0].set(code, (this.#recent[0].get(code) ?? 0) + 1);
    if (application !== undefined) refusedRangesOf(this.#telemetry, application).value++;
    // A refused range, or a database at its own limit, does not say that this node refuses writes.
    else if (reported === code) this.#totalsByErrorCode.set(code, this.total(code) + 1);
  }

  /** How many operations have failed with this code. */
  total(code: string): number {
    return this.#totalsByErrorCode.get(code) ?? 0;
  }

  /** Begins the next second of `perSecond`. */
  sample(): void {
    if (this.#recent.unshift(new Map()) > RATE_WINDOW_SECONDS) this.#recent.pop();
  }

  /** The recent failures a second, by error code. */
  perSecond(): Record<string, number> {
    const counts = new Map<string, number>();
    for (const second of this.#recent)
      for (const [code, count] of second) counts.set(code, (counts.get(code) ?? 0) + count);
    return Object.fromEntries([...counts].map(([code, count]) => [code, count / RATE_WINDOW_SECONDS]));
  }

  #getOrCreateCounter(operation: string, code: string, outcome: string): Counter {
    const key = `${operation} ${code} ${outcome}`;
    let counter = this.#counters.get(key);
    if (counter === undefined) {
      const labels = { operation, code, outcome };
      const help =
        'Requests of clients that were answered with an error; of a batch, each item. Reads that found a collection do not count. A limit below the node has the code application-full or database-full.';
      counter = this.#telemetry.counter('operations_failed_total', help, labels);
      this.#counters.set(key, counter);
    }
    return counter;
  }
}
