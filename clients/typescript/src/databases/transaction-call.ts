import { MemDbError } from '@memdb/protocol';
import type { Calls } from '../calls/calls.js';
import { Alarm } from '../connection/alarm.js';
import type { OperationOptions } from '../options.js';
import type { ClientPorts, Random } from '../ports.js';
import { badArgument, closedError } from '../request/failures.js';
import { inTime } from '../request/in-time.js';
import { backoffMs, pause } from '../request/retry.js';
import { runCallback } from '../request/tracing.js';
import type { CommitQueue, Turn } from './commit-queue.js';
import { asPartOfCall } from './home.js';
import type { TransactionRun } from './transaction.js';

/** The pause after the first conflict, and the longest. */
const [PAUSE_FIRST_MS, PAUSE_MAX_MS] = [2, 128];
/** A transaction that runs again keeps its turn for at most this long. Its function may be waiting for a later one. */
export const TURN_MS_MAX = 250;

interface TransactionContext {
  readonly calls: Calls;
  readonly commits: CommitQueue;
  readonly ports: ClientPorts;
}

/** One call of `transaction`. Invariant: **the function runs again only if its last run is sure to have written nothing**. */
export class TransactionCall {
  readonly #context: TransactionContext;
  readonly #timeoutMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #endMs: number;
  readonly #turnTimer: Alarm;
  #turn: Turn | undefined;
  #conflicts = 0;

  /** Throws MemDbError for invalid options. */
  constructor(context: TransactionContext, options: OperationOptions | undefined) {
    this.#context = context;
    this.#timeoutMs = context.calls.timeoutOf(options);
    this.#signal = options?.signal;
    this.#endMs = context.ports.clock.monotonicMs() + this.#timeoutMs;
    this.#turnTimer = new Alarm(context.ports.timers);
  }

  async run<Result>(
    begin: (optionsOfRead: () => OperationOptions) => TransactionRun,
    work: (run: TransactionRun) => Result | Promise<Result>,
  ): Promise<Result> {
    if (typeof work !== 'function') throw badArgument('transaction takes a function, such as async (tx) => { … }.');
    const { calls, ports } = this.#context;
    try {
      for (;;) {
        if (calls.isClosed) throw closedError();
        const run = begin(() => this.#options(1));
        const result = await this.#runFunction(run, work);
        const isOutdated = !run.hasConflict && (await this.#awaitTurn(run));
        if (!run.hasConflict && !isOutdated && (await this.#commit(run))) return result as Result;
        if (this.#turn !== undefined && !this.#turnTimer.isRunning) this.#turnTimer.start(TURN_MS_MAX, this.#turn.end);
        if (isOutdated) continue;
        const pauseMs = pauseAfterConflicts(this.#conflicts++, ports.random);
        await pause(ports.timers, Math.max(0, Math.min(pauseMs, this.#leftMs)), this.#signal);
      }
    } finally {
      this.#turnTimer.stop();
      this.#turn?.end();
    }
  }

  get #leftMs(): number {
    return this.#endMs - this.#context.ports.clock.monotonicMs();
  }

  #options(leastMs: number): OperationOptions {
    const timeoutMs = Math.ceil(Math.max(leastMs, this.#leftMs));
    return asPartOfCall(this.#signal === undefined ? { timeoutMs } : { timeoutMs, signal: this.#signal });
  }

  /** What a run with a conflict returns or throws does not count. */
  async #runFunction<Result>(
    run: TransactionRun,
    work: (run: TransactionRun) => Result | Promise<Result>,
  ): Promise<Result | undefined> {
    try {
      const result = await this.#inTime(async () => runCallback(() => work(run)));
      await run.checkComplete();
      return result;
    } catch (error) {
      if (run.hasConflict) return undefined;
      throw error;
    } finally {
      run.end();
    }
  }

  /** Waits for the client's earlier transactions that write the same keys. Returns whether the run had read one of those. */
  async #awaitTurn(run: TransactionRun): Promise<boolean> {
    if (this.#turn !== undefined) return false;
    this.#turn = this.#context.commits.takeTurn(run.contendedKeys);
    const { earlier, sharedKeys } = this.#turn;
    if (earlier === undefined) return false;
    await this.#inTime(() => earlier, 'it waited for other transactions of this client that write the same keys');
    return sharedKeys.some((key) => run.hasRead(key));
  }

  async #commit(run: TransactionRun): Promise<boolean> {
    if (!run.hasWrites) return true;
    const { commits } = this.#context;
    const slot = commits.takeSlot();
    try {
      if (slot !== undefined) await this.#inTime(() => slot, 'it waited for other commits of this client');
      // A commit that began just before the deadline would needlessly end as `unknown`.
      return await run.commit(this.#options(this.#timeoutMs / 2));
    } finally {
      if (slot === undefined) commits.freeSlot();
      else void slot.then(() => commits.freeSlot());
    }
  }

  /** Stops waiting for `work` at the deadline, or when the signal fires. */
  #inTime<Result>(work: () => Promise<Result>, reason?: string): Promise<Result> {
    const { timers } = this.#context.ports;
    return inTime(timers, this.#leftMs, this.#signal, work, () =>
      unfinishedError(
        'transaction',
        { timeoutMs: this.#timeoutMs, signal: this.#signal, conflicts: this.#conflicts },
        reason,
      ),
    );
  }
}

export function pauseAfterConflicts(earlier: number, random: Random): number {
  return backoffMs(earlier, PAUSE_FIRST_MS, PAUSE_MAX_MS, random);
}

/** The error of a transaction or an update that has written nothing by its deadline, or when its signal has fired. */
export function unfinishedError(
  noun: string,
  { timeoutMs, signal, conflicts }: { timeoutMs: number; signal: AbortSignal | undefined; conflicts: number },
  reason: string | undefined,
): MemDbError {
  const outcome = 'not-applied';
  if (signal?.aborted === true)
    return new MemDbError('aborted', `The ${noun} was aborted. It had no effect.`, { outcome, cause: signal.reason });
  const changes = `other writes changed the keys that it had read ${conflicts === 1 ? 'once' : `${conflicts} times`}`;
  const why = reason ?? (conflicts === 0 ? 'its function, or a read, took too long' : changes);
  const message = `The ${noun} did not finish within ${timeoutMs} ms (timeoutMs): ${why}. It had no effect.`;
  return new MemDbError('timeout', message, { outcome });
}
