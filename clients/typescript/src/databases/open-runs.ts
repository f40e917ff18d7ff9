import { AsyncLocalStorage } from 'node:async_hooks';
import type { Calls } from '../calls/calls.js';
import { badArgument } from '../request/failures.js';

const RUNNING = new AsyncLocalStorage<OpenRun>();
/** While it is 0, no call looks at its asynchronous context. */
let openRuns = 0;

/**
 * The function of a transaction while it runs (docs/design/transactions-and-locks.md#transactions). Timers and loops that it has started
 * keep its asynchronous context, but are free once it is closed.
 */
export class OpenRun {
  readonly #calls: Calls;
  readonly #stored: Uint8Array;
  /** The run in whose function its transaction was called. */
  readonly #outer: OpenRun | undefined = OpenRun.#innermost(RUNNING.getStore());
  #isOpen = true;

  constructor(calls: Calls, stored: Uint8Array) {
    this.#calls = calls;
    this.#stored = stored;
    openRuns++;
  }

  enter<Result>(work: () => Result): Result {
    return RUNNING.run(this, work);
  }

  close(): void {
    this.#isOpen = false;
    openRuns--;
  }

  static #innermost(from: OpenRun | undefined): OpenRun | undefined {
    let run = from;
    while (run !== undefined && !run.#isOpen) run = run.#outer;
    return run;
  }

  /** Throws MemDbError if a transaction of the client `calls` makes this call on the root key `stored`, and could not undo or guard it. Hot path. */
  static checkCall(calls: Calls, stored: Uint8Array | undefined, isWrite: boolean): void {
    for (let run = openRuns === 0 ? undefined : RUNNING.getStore(); run !== undefined; run = run.#outer) {
      if (!run.#isOpen || run.#calls !== calls) continue;
      if (stored !== undefined && Buffer.compare(stored, run.#stored) === 0) throw badArgument(ON_OWN_SPACE);
      if (isWrite) throw badArgument(WRITE_TO_OTHER_SPACE);
    }
  }
}

const ON_OWN_SPACE =
  "a transaction's function has called the handle of its own space or database, which is no part of the transaction. Use tx, as in tx.get, tx.set, tx.range, tx.table and tx.enqueue, or make the call before or after the transaction.";
const WRITE_TO_OTHER_SPACE =
  "a transaction's function has written to another space or database. That write would stay if the transaction fails, and be made again if it runs again. Make it after the transaction or in a job (tx.enqueue), or keep keys that change together in one space.";
