import { Namespace, type WatchNews, WatchState } from '@memdb/protocol';
import type { WatchOptions } from '../options.js';
import { Domain } from '../order/place.js';
import type { ClientPorts } from '../ports.js';
import type { Lane } from '../request/call-context.js';
import { badArgument } from '../request/failures.js';
import { prefixOf } from './arguments.js';
import { checkOptions } from './call-options.js';
import type { Calls } from './calls.js';
import { Poller } from './poller.js';
import { type CollectionEvent, toWatchEvent, type WatchEvent } from './watch-event.js';
import type { WatchSource } from './watch-source.js';

const ITERATION_DONE: IteratorResult<never, undefined> = { done: true, value: undefined };

/**
 * An async iterator over changes of keys, returned by `db.watch`. It fetches more events only when the program has
 * consumed the previous ones, so a slow consumer costs no memory, here or on a node. If a node fails, it uses another.
 *
 * After an error, calling `next()` again continues where the watch stopped.
 */
export class KeyWatch<Event extends WatchEvent | CollectionEvent = WatchEvent>
  implements AsyncIterableIterator<Event, undefined>
{
  readonly #calls: Calls;
  readonly #ports: ClientPorts;
  readonly #state: WatchState;
  readonly #source: WatchSource;
  readonly #poller: Poller;
  #events: readonly WatchNews[] = [];
  #index = 0;
  #token: string;
  /** The promise of the latest `next()` call. The following call waits for it, so that calls run in order. */
  #lastNextCall: Promise<unknown> = Promise.resolve();

  /** The failure of the first poll of a watch from `now`, until `next()` throws it. */
  #earlyFailure: unknown;

  /** Only a program's watch from `now` contacts the cluster at once. Throws MemDbError for invalid options. */
  constructor(calls: Calls, ports: ClientPorts, options: WatchOptions, source: WatchSource, lane?: Lane) {
    checkOptions('a watch', options);
    const { from, counters = false, collections = false, holdCalls = true, signal } = options;
    if (typeof counters !== 'boolean') throw badArgument('counters is true or false.');
    if (typeof collections !== 'boolean') throw badArgument('collections is true or false.');
    if (typeof holdCalls !== 'boolean') throw badArgument('holdCalls is true or false.');
    const prefix = prefixOf(options);
    this.#calls = calls;
    this.#ports = ports;
    this.#state = new WatchState(counters ? Namespace.counter : Namespace.key, prefix, from ?? undefined, collections);
    this.#token = this.#state.token;
    this.#source = source;
    this.#poller = new Poller(calls, ports, 'watch', prefix, options, lane);
    if (this.#token === 'now' && lane === undefined && signal?.aborted !== true)
      this.#lastNextCall = this.#takePlace(holdCalls && !calls.isClosed);
  }

  /** Asks where the logs end. If that takes too long, or fails, the moment of the call is lost, and the watch begins with a gap. */
  async #takePlace(holdsCalls: boolean): Promise<void> {
    using hold = holdsCalls ? this.#calls.reserveIn(Domain.watches, this.#poller.context) : undefined;
    const { clock } = this.#ports;
    const lostMs = clock.monotonicMs() + this.#calls.timeoutOf(undefined) / 2;
    const giveUp = (): void => {
      this.#state.beginWithGap();
      hold?.release();
    };
    try {
      await this.#fetchEvents(() => clock.monotonicMs() >= lostMs && giveUp());
    } catch (error) {
      this.#earlyFailure = error;
      giveUp();
    }
  }

  /**
   * The resume token: pass it to `db.watch` as `from` to continue after the last delivered event. It advances even
   * while no key changes.
   */
  get token(): string {
    return this.#token;
  }

  next(): Promise<IteratorResult<Event, undefined>> {
    return this.#runAfterPreviousCall(async () => {
      while (this.#poller.isActive() && this.#index === this.#events.length) await this.#fetchEvents();
      const news = this.#poller.isEnded ? undefined : this.#events[this.#index++];
      if (news === undefined) return ITERATION_DONE;
      this.#token = news.token;
      return { done: false, value: toWatchEvent(news) as Event };
    });
  }

  /**
   * Yields the watch's events in batches, one for each reply, for programs that store a batch and `token` in one
   * transaction. The first batch may be empty, and an empty one follows every ten seconds without a change.
   */
  async *batches(): AsyncGenerator<Event[], void, undefined> {
    const take = async (): Promise<Event[] | undefined> => {
      if (this.#poller.isActive() && this.#index === this.#events.length) await this.#fetchEvents();
      if (!this.#poller.isActive()) return undefined;
      const events = this.#events.slice(this.#index).map(toWatchEvent) as Event[];
      this.#dropReply();
      return events;
    };
    for (
      let events = await this.#runAfterPreviousCall(take);
      events !== undefined;
      events = await this.#runAfterPreviousCall(take)
    )
      yield events;
  }

  /** Ends the watch and any pending `next()`; called by a `for await` that is left early. */
  async return(): Promise<IteratorResult<Event, undefined>> {
    this.#poller.end();
    this.#source.close?.();
    return ITERATION_DONE;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #runAfterPreviousCall<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#lastNextCall.then(work, work);
    this.#lastNextCall = result;
    return result;
  }

  /** Drops the last reply, all of whose events have been delivered, and advances the resume token. */
  #dropReply(): void {
    this.#token = this.#state.token;
    this.#events = [];
    this.#index = 0;
  }

  async #fetchEvents(onRetry?: () => void): Promise<void> {
    const failure = this.#earlyFailure;
    this.#earlyFailure = undefined;
    this.#dropReply();
    if (failure !== undefined) throw failure;
    const reply = await this.#poller.run((waitMs) => this.#state.request(waitMs), this.#source, onRetry);
    if (reply !== undefined) this.#events = this.#state.take(reply);
  }
}
