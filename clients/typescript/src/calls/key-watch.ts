import { keyHash, MemDbError, Namespace, type WatchNews, WatchState } from '@memdb/protocol';
import type { WatchOptions } from '../options.js';
import { Domain } from '../order/place.js';
import type { ClientPorts } from '../ports.js';
import type { CallContext, Lane } from '../request/call-context.js';
import { abortedBeforeStartError, badArgument } from '../request/failures.js';
import { backoffMs, pause } from '../request/retry.js';
import { withCall } from '../request/tracing.js';
import { checkSignal, prefixOf } from './arguments.js';
import { checkOptions } from './call-options.js';
import type { Calls } from './calls.js';
import { checkTimeoutMs } from './settings.js';
import { type CollectionEvent, toWatchEvent, type WatchEvent } from './watch-event.js';
import type { SendPoll, WatchSource } from './watch-source.js';

/** Extra time that a node gets to answer a long poll, beyond the wait that the request asks for. */
const LONG_POLL_GRACE_MS = 5000;
/** The initial and the maximum back-off after a failure. */
const BACKOFF_FIRST_MS = 20;
const BACKOFF_MAX_MS = 1000;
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
  readonly #signal: AbortSignal | undefined;
  /** Of its requests, which keep no order with the program's calls. */
  readonly #context: CallContext;
  readonly #timeoutMs: number;
  /**
   * Selects the node to poll. It starts as a hash of the prefix, so that watches of one prefix share a node, which
   * reads each changed key once for all of them.
   */
  #partition: number;
  #events: readonly WatchNews[] = [];
  #index = 0;
  #token: string;
  #isEnded = false;
  /** Whether a node has answered this watch yet. Until then polls do not wait, so a bad resume token fails fast. */
  #isAnswered = false;
  /** Aborted to cancel the watch's current long poll or back-off. */
  readonly #stopper: AbortController = new AbortController();
  /** The promise of the latest `next()` call. The following call waits for it, so that calls run in order. */
  #lastNextCall: Promise<unknown> = Promise.resolve();

  /** The failure of the first poll of a watch from `now`, until `next()` throws it. */
  #earlyFailure: unknown;

  /** Only a program's watch from `now` contacts the cluster at once. Throws MemDbError for invalid options. */
  constructor(calls: Calls, ports: ClientPorts, options: WatchOptions, source: WatchSource, lane?: Lane) {
    checkOptions('a watch', options);
    const { from, counters = false, collections = false, holdCalls = true, signal, timeoutMs } = options;
    if (typeof counters !== 'boolean') throw badArgument('counters is true or false.');
    if (typeof collections !== 'boolean') throw badArgument('collections is true or false.');
    if (typeof holdCalls !== 'boolean') throw badArgument('holdCalls is true or false.');
    if (signal !== undefined) checkSignal(signal);
    const prefix = prefixOf(options);
    this.#calls = calls;
    this.#ports = ports;
    this.#state = new WatchState(counters ? Namespace.counter : Namespace.key, prefix, from ?? undefined, collections);
    this.#token = this.#state.token;
    this.#source = source;
    this.#context = calls.context('this call').with({ signal: this.#stopper.signal, isOrdered: false, lane });
    this.#signal = signal;
    this.#timeoutMs = timeoutMs === undefined ? Number.POSITIVE_INFINITY : checkTimeoutMs(timeoutMs);
    this.#partition = keyHash(prefix, new DataView(prefix.buffer, prefix.byteOffset), 0, prefix.length, 0);
    if (this.#token === 'now' && lane === undefined && signal?.aborted !== true)
      this.#lastNextCall = this.#takePlace(holdCalls && !calls.isClosed);
  }

  /** Asks where the logs end. If that takes too long, or fails, the moment of the call is lost, and the watch begins with a gap. */
  async #takePlace(holdsCalls: boolean): Promise<void> {
    using hold = holdsCalls ? this.#calls.reserveIn(Domain.watches, this.#context) : undefined;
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
      while (this.#isActive() && this.#index === this.#events.length) await this.#fetchEvents();
      const news = this.#isEnded ? undefined : this.#events[this.#index++];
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
      if (this.#isActive() && this.#index === this.#events.length) await this.#fetchEvents();
      if (!this.#isActive()) return undefined;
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
    this.#isEnded = true;
    this.#stopper.abort();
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

  /** Whether the watch is still running. Throws if the caller's abort signal has fired. */
  #isActive(): boolean {
    if (!this.#isEnded && this.#signal?.aborted === true) throw abortedBeforeStartError(this.#signal);
    return !this.#isEnded;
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
    const stop = (): void => this.#stopper.abort();
    this.#signal?.addEventListener('abort', stop);
    try {
      this.#events = await this.#poll(onRetry);
    } finally {
      this.#signal?.removeEventListener('abort', stop);
    }
  }

  /** Polls one node after another until one answers, or the watch is stopped. */
  async #poll(onRetry: (() => void) | undefined): Promise<WatchNews[]> {
    const { clock, timers, random } = this.#ports;
    const { signal } = this.#stopper;
    const endMs = clock.monotonicMs() + this.#timeoutMs;
    for (let failures = 0; !signal.aborted; failures++) {
      const leftMs = endMs - clock.monotonicMs();
      const request = this.#state.request(this.#isAnswered ? leftMs / 2 : 0);
      const timeoutMs = Math.max(1, Math.ceil(Math.min(leftMs, request.waitMs + LONG_POLL_GRACE_MS)));
      const context = this.#context.with({ timeoutMs, waitsForMajority: false });
      try {
        const reply = await this.#source(request, this.#senderWithin(context), context);
        this.#isAnswered = true;
        return this.#state.take(reply);
      } catch (error) {
        if (!(error instanceof MemDbError)) throw error;
        if (error.code === 'client-closed') this.#isEnded = true;
        if (signal.aborted || this.#isEnded) break;
        const pauseMs = backoffMs(failures, BACKOFF_FIRST_MS, BACKOFF_MAX_MS, random);
        if (!error.retryable || clock.monotonicMs() + pauseMs >= endMs) throw withCall(error, 'watch', undefined);
        this.#partition++;
        onRetry?.();
        await pause(timers, pauseMs, signal);
      }
    }
    return [];
  }

  #senderWithin(context: CallContext): SendPoll {
    const target = { kind: 'partition', partition: this.#partition } as const;
    return (opcode, body, read) =>
      this.#calls.sendLongPoll(
        { opcode, body, target, isLongPoll: true, read },
        context,
        this.#stopper,
        !this.#isAnswered,
      );
  }
}
