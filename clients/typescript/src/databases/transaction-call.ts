import { Alarm } from '../connection/alarm.js';
import type { Reservation } from '../dispatch/reservation.js';
import { awaitedBy } from '../order/call-order.js';
import { Domain } from '../order/place.js';
import type { CallContext } from '../request/call-context.js';
import { inTime } from '../request/in-time.js';
import { pause } from '../request/retry.js';
import { runCallback } from '../request/tracing.js';
import { pauseAfterConflicts, TURN_MS_MAX, unfinishedError } from './conflicts.js';
import { OpenRun } from './open-runs.js';
import type { RootKey } from './root-key.js';
import { TransactionRun } from './transaction.js';

type Work<Result> = (run: TransactionRun) => Result | Promise<Result>;

/** One call of `transaction`. Invariant: **the function runs again only if its last run is sure to have written nothing**. */
export class TransactionCall {
  readonly #root: RootKey;
  readonly #stored: Uint8Array;
  readonly #reservation: Reservation;
  readonly #context: CallContext;
  readonly #endMs: number;
  /**
   * Its place among the client's transactions that write the same keys. They take turns, since all but one would conflict, and the same
   * one could win each time. That only saves work: the guard of a commit keeps it right.
   */
  #turn: Reservation | undefined = undefined;
  #turnTimer: Alarm | undefined = undefined;
  #conflicts = 0;

  constructor(root: RootKey, stored: Uint8Array, reservation: Reservation) {
    this.#root = root;
    this.#stored = stored;
    this.#reservation = reservation;
    this.#context = reservation.context;
    this.#endMs = root.calls.nowMs() + this.#context.timeoutMs;
  }

  /** Hot path. */
  async run<Result>(work: Work<Result>): Promise<Result> {
    const { calls, ports } = this.#root.client;
    const { timers, random } = ports;
    const begun = this.#reservation.turn();
    if (begun !== undefined) await this.#waitFor(begun, awaitedBy(this.#reservation));
    try {
      for (let hasWritten = false, wantsPin = false; ;) {
        const leftAtFirstMs = this.#leftMs;
        const run = new TransactionRun(this.#root, this.#contextOfStep, wantsPin);
        const open = new OpenRun(calls, this.#stored);
        let result: Result | undefined;
        try {
          result = await this.#runInTime(work, run, open, leftAtFirstMs);
          const required = run.checkComplete();
          if (required !== undefined) await required;
        } catch (error) {
          // What a run with a conflict returns or throws does not count.
          if (!run.hasConflict) throw error;
        } finally {
          open.close();
          run.end();
        }
        if (!run.hasConflict && !run.hasWrites) return result as Result;
        if (!run.hasConflict) OpenRun.checkCall(calls, this.#stored, true);
        const waiting = run.hasConflict ? undefined : this.#takeTurn(run);
        const isOutdated = waiting !== undefined && (await waiting);
        if (!run.hasConflict && !isOutdated && (await run.commit())) return result as Result;
        this.#limitTurn();
        const hadPin = wantsPin;
        hasWritten ||= run.hasWrites;
        wantsPin = !hasWritten && this.#mayPin;
        if (isOutdated || (wantsPin && !hadPin)) continue;
        const pauseMs = pauseAfterConflicts(this.#conflicts++, leftAtFirstMs - this.#leftMs, random);
        await pause(timers, Math.max(0, Math.min(pauseMs, this.#leftMs / 2)), this.#context.signal);
      }
    } finally {
      this.#turnTimer?.stop();
      this.#turn?.release();
    }
  }

  /** The reads of a pinned root would miss an earlier write of the client that is still on its way. */
  get #mayPin(): boolean {
    const { isSpace, calls } = this.#root;
    return isSpace && calls.can.markedSpaces && !calls.followsWrite(this.#reservation);
  }

  get #leftMs(): number {
    return this.#endMs - this.#root.calls.nowMs();
  }

  /** A commit that began just before the deadline would needlessly end as `unknown`. */
  readonly #contextOfStep = (isCommit: boolean): CallContext =>
    this.#context.with({ timeoutMs: Math.ceil(Math.max(isCommit ? this.#context.timeoutMs / 2 : 1, this.#leftMs)) });

  /** Undefined unless it must wait for other transactions. Then says whether the run has read a key that one of those writes. */
  #takeTurn(run: TransactionRun): Promise<boolean> | undefined {
    if (this.#turn !== undefined) return undefined;
    const { calls } = this.#root;
    const keys = run.contendedKeys;
    const turn = calls.reserveIn(Domain.contention, this.#context, this.#stored, keys);
    const earlier = turn.turn();
    this.#turn = turn;
    if (earlier === undefined) return undefined;
    const isOutdated = keys.some(
      (key) => run.hasRead(key) && calls.waitsOn(turn, Domain.contention, this.#stored, key),
    );
    return this.#waitFor(earlier, 'other transactions of this client that write the same keys').then(() => isOutdated);
  }

  #limitTurn(): void {
    if (this.#turn === undefined || this.#turnTimer !== undefined) return;
    this.#turnTimer = new Alarm(this.#root.client.ports.timers);
    this.#turnTimer.start(TURN_MS_MAX, () => this.#turn?.release());
  }

  #runInTime<Result>(work: Work<Result>, run: TransactionRun, open: OpenRun, leftMs: number): Promise<Result> {
    return this.#inTime(() => open.enter(() => runCallback(() => promiseOf(work, run))), leftMs);
  }

  #waitFor(turn: Promise<void>, awaited: string): Promise<void> {
    return this.#inTime(() => turn, this.#leftMs, `it waited for ${awaited}`);
  }

  /** Stops waiting for `work` at the deadline, or when the signal fires. */
  #inTime<Result>(work: () => Promise<Result>, leftMs: number, reason?: string): Promise<Result> {
    const { timeoutMs, signal } = this.#context;
    return inTime(this.#root.client.ports.timers, leftMs, signal, work, () =>
      unfinishedError('transaction', { timeoutMs, signal, conflicts: this.#conflicts }, reason),
    );
  }
}

/** Like `Promise.try`, but returns the function's own promise, which saves two turns of the microtask queue. Hot path. */
function promiseOf<Result>(work: Work<Result>, run: TransactionRun): Promise<Result> {
  try {
    return Promise.resolve(work(run));
  } catch (error) {
    return Promise.reject(error);
  }
}
