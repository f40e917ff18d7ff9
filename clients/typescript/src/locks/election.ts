import type { MemDbError } from '@memdb/protocol';
import { checkedKeyBytes, checkSignal } from '../calls/arguments.js';
import { checkOptions, withLimitsOf } from '../calls/call-options.js';
import type { Key, LockOptions } from '../options.js';
import { badArgument } from '../request/failures.js';
import { refuseAsText } from '../request/no-text.js';
import { nameCalls } from '../request/tracing.js';
import type { Lock } from './lock.js';
import { type Locks, leaseMsOf } from './locks.js';
import type { Observer } from './observer.js';
import type { Ticket } from './tickets.js';
import type { Waiter } from './waiter.js';

/** The options of a call that may wait for long. Without `timeoutMs` it has no limit. */
export type WaitOptions = Pick<LockOptions, 'timeoutMs' | 'signal'>;

type Leader = string | undefined;

const ITERATION_DONE: IteratorResult<never, undefined> = { done: true, value: undefined };

/** One candidate or observer of an election; get one with `db.election(name)`. The leader is the holder of that lock. */
export class Election {
  readonly #locks: Locks;
  readonly #key: Uint8Array;
  readonly #leaseMs: number;
  readonly #options: LockOptions;
  /** The campaign that waits. */
  #waiter: Waiter | undefined;
  #term: Lock | undefined;

  readonly #calledName: Key;

  static {
    refuseAsText(Election.prototype, 'an election', 'await its leader()');
    nameCalls(Election.prototype, 'election.', ['campaign', 'leader'], (handle) => ({ key: handle.#calledName }));
  }

  constructor(locks: Locks, name: Key, options: LockOptions) {
    this.#options = options;
    this.#calledName = name;
    checkOptions('a lock', options);
    this.#locks = locks;
    this.#key = typeof name === 'string' ? checkedKeyBytes(name) : Uint8Array.from(checkedKeyBytes(name));
    this.#leaseMs = leaseMsOf(options);
  }

  /**
   * Waits until this candidate leads, behind those who began earlier, and returns its term. Others then see `value`, such
   * as this program's address. The term lasts until its `signal` aborts.
   */
  async campaign(value: string, options: LockOptions = {}): Promise<Lock> {
    if (typeof value !== 'string' || !value.isWellFormed())
      throw badArgument("a candidate's value is text, such as its address, without lone surrogates.");
    if (this.#waiter !== undefined || this.#term?.isHeld() === true)
      throw badArgument(
        'this candidate campaigns or leads already; call resign() first, or take another db.election().',
      );
    checkOptions('a lock', options);
    const { signal, timeoutMs, leaseMs = this.#leaseMs } = withLimitsOf(this.#options, options);
    if (signal !== undefined) checkSignal(signal);
    void this.resign();
    let own: Waiter | undefined;
    const onWaiter = (waiter: Waiter): void => {
      this.#waiter = own = waiter;
    };
    try {
      const term = await this.#locks.lock(this.#key, { timeoutMs, leaseMs, signal }, value, onWaiter);
      // It may have resigned between the grant and this line.
      if (this.#waiter === own) this.#term = term;
      else await term.release();
      return term;
    } finally {
      if (this.#waiter === own) this.#waiter = undefined;
    }
  }

  /** Ends this candidate's term. A campaign that still waits fails with `aborted`. It never rejects. */
  async resign(): Promise<void> {
    this.#waiter?.abort();
    this.#waiter = undefined;
    await this.#term?.release();
  }

  /**
   * Returns the value of the leader, or undefined if there is none. If the leader seems to be dead, the call waits for its
   * lease to end. Only a term's `isHeld()` and token say that a leader may act.
   */
  leader(options: WaitOptions = {}): Promise<string | undefined> {
    return new Promise((resolve, onError) => {
      checkOptions('this call', options);
      const onLeader = (ticket: Ticket | undefined): void => {
        observer.stop();
        resolve(leaderOf(ticket));
      };
      const observer = this.#locks.observe(this.#key, withLimitsOf(this.#options, options), true, {
        onLeader,
        onError,
      });
    });
  }

  /**
   * Yields what `leader` returns: at once, and then for each new term. A slow loop gets only the latest. It ends when the
   * loop is left or the client is closed. `timeoutMs` limits the wait for the first value.
   *
   * @example for await (const address of db.election('billing').observe()) console.log(address ?? 'no leader');
   */
  observe(options: WaitOptions = {}): AsyncIterableIterator<string | undefined, undefined> & AsyncDisposable {
    checkOptions('this call', options);
    return new Leaders(this.#locks, this.#key, withLimitsOf(this.#options, options));
  }
}

function leaderOf(ticket: Ticket | undefined): Leader {
  return ticket && (ticket.value ?? '');
}

/** The iterator of `observe`. Unlike a generator it can be ended while it waits. */
class Leaders implements AsyncIterableIterator<Leader, undefined> {
  readonly #start: () => Observer;
  #observer: Observer | undefined;
  #latest: IteratorResult<Leader, undefined> | undefined;
  #error: MemDbError | undefined;
  #isEnded = false;
  #waiting: (() => void)[] = [];

  constructor(locks: Locks, key: Uint8Array, options: WaitOptions) {
    this.#start = () =>
      locks.observe(key, options, false, {
        onLeader: (ticket) => {
          this.#latest = { done: false, value: leaderOf(ticket) };
          this.#wake();
        },
        onError: (error) => {
          if (error.code !== 'client-closed') this.#error = error;
          void this.return();
        },
      });
  }

  async next(): Promise<IteratorResult<Leader, undefined>> {
    if (!this.#isEnded) this.#observer ??= this.#start();
    while (!this.#isEnded && this.#latest === undefined) await new Promise<void>((wake) => this.#waiting.push(wake));
    if (this.#error !== undefined) throw this.#error;
    const latest = this.#isEnded ? undefined : this.#latest;
    this.#latest = undefined;
    return latest ?? ITERATION_DONE;
  }

  async return(): Promise<IteratorResult<Leader, undefined>> {
    this.#isEnded = true;
    this.#observer?.stop();
    this.#wake();
    return ITERATION_DONE;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }
}
