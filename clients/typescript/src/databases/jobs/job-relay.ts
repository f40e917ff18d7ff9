import type { MemDbError } from '@memdb/protocol';
import { Alarm } from '../../connection/alarm.js';
import { onAbort } from '../../request/on-abort.js';
import { type JobPolicy, Leases, type TakenJob } from './leases.js';
import { OfferFeed } from './offer-feed.js';
import type { WorkerContext } from './worker.js';

/** What a worker in another process asks for. */
export interface TakeRequest extends JobPolicy {
  readonly most: number;
  readonly leaseMs: number;
  /** It gets no jobs if none is due within this time. */
  readonly waitMs: number;
  /** Fires when the worker has left. Jobs that were taken for it go back. */
  readonly signal: AbortSignal;
}

export interface RelayedJob extends TakenJob {
  /** The stored name, with one character for each byte. */
  readonly space: string;
}

interface Waiter {
  readonly leases: Leases;
  readonly result: PromiseWithResolvers<RelayedJob[]>;
  readonly jobs: RelayedJob[];
  room: number;
  takes: number;
  /** Whether it ends with its last take. */
  isOver: boolean;
  error: MemDbError | undefined;
}

/** The polls go on for this long after the last request, since its worker will ask again. */
const LINGER_MS = 5000;
/** The nodes need a moment to answer the first polls. */
const WAIT_MS_MIN = 250;

/** Takes the jobs of one queue for workers in other processes, as the manager does for HTTP. They are served in the order of their requests. */
export class JobRelay {
  readonly #context: WorkerContext;
  readonly #name: string;
  readonly #feed: OfferFeed;
  readonly #waiters: Set<Waiter> = new Set();
  readonly #linger: Alarm;
  readonly #onEnd: () => void;

  /** `onEnd` is called when it may no longer be used. */
  constructor(context: WorkerContext, storedName: string, onEnd: () => void) {
    this.#context = context;
    this.#name = storedName;
    this.#onEnd = onEnd;
    this.#linger = new Alarm(context.ports.timers);
    this.#feed = new OfferFeed(context, storedName, {
      room: () => this.#waiters.values().reduce((sum, { room, isOver }) => sum + (isOver ? 0 : room), 0),
      accept: (space, jobs) => this.#accept(space, jobs),
      onError: (error) => this.#endAll(error),
    });
    context.workers.add(this);
  }

  /** Rejects with MemDbError if it has no jobs because the cluster refuses the queue, or cannot be reached. */
  async take(request: TakeRequest): Promise<RelayedJob[]> {
    const { calls, ports } = this.#context;
    const leases = new Leases(calls, this.#name, request, request.leaseMs);
    const result = Promise.withResolvers<RelayedJob[]>();
    const waiter: Waiter = { leases, result, jobs: [], room: request.most, takes: 0, isOver: false, error: undefined };
    const end = (): void => this.#end(waiter, this.#feed.failure);
    const deadline = new Alarm(ports.timers);
    deadline.start(Math.max(WAIT_MS_MIN, request.waitMs), end);
    const stopListening = onAbort(request.signal, () => this.#end(waiter, undefined));
    this.#linger.stop();
    this.#waiters.add(waiter);
    this.#feed.wake();
    const jobs = await result.promise.finally(() => {
      deadline.stop();
      stopListening();
    });
    if (!request.signal.aborted) return jobs;
    await Promise.all(
      Map.groupBy(jobs, ({ space }) => space)
        .entries()
        .map(([space, own]) => leases.giveBack(space, own, 0)),
    );
    return [];
  }

  async stop(): Promise<void> {
    this.#feed.stop();
    this.#context.workers.delete(this);
    this.#onEnd();
    this.#endAll(undefined);
    await Promise.allSettled(this.#waiters.values().map(({ result }) => result.promise));
    this.#linger.stop();
  }

  #accept(space: string, offered: number): void {
    let left = offered;
    for (const waiter of this.#waiters) {
      const most = waiter.isOver ? 0 : Math.min(left, waiter.room);
      if (most !== 0) void this.#take(waiter, space, most);
      left -= most;
    }
  }

  async #take(waiter: Waiter, space: string, most: number): Promise<void> {
    waiter.room -= most;
    waiter.takes++;
    try {
      for (const job of await waiter.leases.take(space, most)) waiter.jobs.push({ ...job, space });
    } catch (error) {
      waiter.error = error as MemDbError;
    }
    waiter.room += most;
    waiter.takes--;
    if (waiter.isOver || waiter.jobs.length !== 0) this.#end(waiter, undefined);
    else this.#feed.wake();
  }

  #endAll(error: MemDbError | undefined): void {
    for (const waiter of this.#waiters) this.#end(waiter, error);
  }

  #end(waiter: Waiter, error: MemDbError | undefined): void {
    waiter.isOver = true;
    waiter.error ??= error;
    if (waiter.takes !== 0 || !this.#waiters.delete(waiter)) return;
    if (waiter.jobs.length === 0 && waiter.error !== undefined) waiter.result.reject(waiter.error);
    else waiter.result.resolve(waiter.jobs);
    if (this.#waiters.size === 0) this.#linger.start(LINGER_MS, () => void this.stop());
  }
}
