import { JOB_LIMITS, MemDbError } from '@memdb/protocol';
import { checkSignal } from '../../calls/arguments.js';
import { checkOptions } from '../../calls/call-options.js';
import { checkTimeoutMs, integerOptionInRange, millisecondsInRange } from '../../calls/settings.js';
import { Alarm } from '../../connection/alarm.js';
import type { Duration } from '../../options.js';
import { badArgument } from '../../request/failures.js';
import { onAbort } from '../../request/on-abort.js';
import { isThenable } from '../json-codec.js';
import { ErrorReports, errorTextOf, type OnJobError } from './error-reports.js';
import { type Job, type JobHost, RunningJob } from './job.js';
import { Leases, type TakenJob } from './leases.js';
import { type FeedContext, OfferFeed } from './offer-feed.js';
import { type Queue, storedQueueName } from './queue.js';

export interface WorkOptions {
  /** The most jobs that this worker runs at once. Default 16. */
  readonly concurrency?: number | undefined;
  /** If the worker dies, its jobs run again after this time. It renews their leases while it lives. Default 30,000. */
  readonly leaseMs?: number | Duration | undefined;
  /** After this time a job's signal fires, and its attempt fails unless the handler returns within half a lease. Default: ten minutes. */
  readonly timeoutMs?: number | Duration | undefined;
  /** Gets the error of each failed attempt, and without a job the worker's own. By default they go to `console.error`. */
  readonly onError?: OnJobError | undefined;
  /** Stops the worker, as `stop()` does. */
  readonly signal?: AbortSignal | undefined;
}

/** What a worker needs of its client. Its `ports` have the real clock, since leases run on while the program is frozen. */
export interface WorkerContext extends FeedContext, Pick<JobHost, 'spaceOf'> {
  /** The workers that `close` must stop. */
  readonly workers: Set<Pick<Worker, 'stop'>>;
}

/** A job that this worker has leased, and whose handler has not ended. */
interface Running {
  readonly job: RunningJob<unknown>;
  readonly space: string;
  readonly lease: TakenJob;
  readonly beganMs: number;
  /** When the last request was sent that has begun or renewed its lease. */
  leasedMs: number;
  state: 'leased' | 'renewing' | 'lost';
}

const GRACE_MS = 10_000;
/** A stopping worker waits this long for the handlers whose signals it has fired. */
const ABORTING_MS = 1000;
/** A job whose writes found no room runs again after this time. */
const POSTPONED_MS = 30_000;
const TICK_MS_MAX = 1000;

/**
 * Runs the jobs of one queue, from all spaces; get it with `db.work`.
 *
 * Invariant: **its running jobs and those that it is taking are at most `concurrency`**.
 */
export class Worker {
  readonly #context: WorkerContext;
  readonly #queue: Queue;
  readonly #handler: (job: Job<unknown>) => unknown;
  readonly #leaseMs: number;
  readonly #timeoutMs: number;
  readonly #host: JobHost;
  readonly #feed: OfferFeed;
  readonly #errors: ErrorReports;
  readonly #running: Set<Running> = new Set();
  /** By space: the jobs that have succeeded in this turn. They share a request. */
  readonly #succeeded: Map<string, Running[]> = new Map();
  readonly #tick: Alarm;
  readonly #grace: Alarm;
  /** Ends the requests of a worker that has waited long enough for them. */
  readonly #abandoner: AbortController = new AbortController();
  readonly #stopListening: () => void;
  #room: number;
  #requests = 0;
  #stopped: PromiseWithResolvers<void> | undefined = undefined;
  #hasAborted = false;

  /** Throws MemDbError. */
  constructor(context: WorkerContext, queue: Queue, handler: (job: Job<never>) => unknown, options: WorkOptions) {
    const name = storedQueueName(queue, context.calls);
    if (typeof handler !== 'function') throw badArgument('work takes a function, such as async (job) => { … }.');
    checkOptions('a worker', options);
    const { concurrency, leaseMs, timeoutMs = 600_000, onError, signal } = options;
    if (signal !== undefined) checkSignal(signal);
    this.#room = integerOptionInRange('concurrency', concurrency, 16, 1, 100_000);
    this.#leaseMs = millisecondsInRange('leaseMs', leaseMs, 30_000, 100, JOB_LIMITS.leaseMs);
    this.#timeoutMs = timeoutMs === Number.POSITIVE_INFINITY ? timeoutMs : checkTimeoutMs(timeoutMs);
    this.#errors = new ErrorReports(queue.name, onError, context.ports.clock);
    this.#context = context;
    this.#queue = queue;
    this.#handler = handler as (job: Job<unknown>) => unknown;
    const leases = new Leases(context.calls, name, queue, this.#leaseMs, this.#abandoner.signal);
    this.#host = { leases, spaceOf: context.spaceOf };
    [this.#tick, this.#grace] = [new Alarm(context.ports.timers), new Alarm(context.ports.timers)];
    this.#feed = new OfferFeed(context, name, {
      room: () => this.#room,
      accept: (space, jobs) => this.#take(space, jobs),
      onError: (error) => this.#errors.ofWorker(error),
    });
    context.workers.add(this);
    this.#stopListening = onAbort(signal, () => void this.stop());
    if (signal?.aborted === true) void this.stop();
  }

  /**
   * Takes no further jobs, and waits for the running ones. After `graceMs` it fires their signals, and gives back those that do not
   * succeed within a second; their attempts do not count. A further call only waits for the first.
   */
  stop(graceMs: number | Duration = GRACE_MS): Promise<void> {
    if (this.#stopped !== undefined) return this.#stopped.promise;
    if (graceMs !== Number.POSITIVE_INFINITY)
      this.#grace.start(millisecondsInRange('graceMs', graceMs, GRACE_MS, 0, JOB_LIMITS.leaseMs), this.#abortAll);
    this.#stopped = Promise.withResolvers();
    this.#feed.stop();
    this.#checkStopped();
    return this.#stopped.promise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #take(space: string, most: number): void {
    const sentMs = this.#nowMs();
    const begin = (taken: readonly TakenJob[]): void => {
      const isLate = this.#nowMs() - sentMs >= this.#leaseMs;
      const runs = this.#stopped === undefined && !isLate;
      this.#makeRoom(runs ? most - taken.length : most);
      if (runs) for (const lease of taken) void this.#run(space, lease, sentMs);
      else if (taken.length !== 0) this.#request(this.#host.leases.giveBack(space, taken, 0));
    };
    this.#room -= most;
    this.#request(
      this.#host.leases.take(space, most).then(begin, (error) => {
        begin([]);
        throw error;
      }),
    );
  }

  /** Never rejects. Hot path. */
  async #run(space: string, lease: TakenJob, leasedMs: number): Promise<void> {
    const job = new RunningJob(this.#host, space, lease);
    const running: Running = { job, space, lease, beganMs: this.#nowMs(), leasedMs, state: 'leased' };
    this.#running.add(running);
    if (!this.#tick.isRunning) this.#planTick();
    try {
      const data = this.#queue.codec.decode(lease.data);
      job.data = isThenable(data) ? await data : data;
      await this.#handler(job);
      for (let open = job.settle(); open !== undefined; open = job.settle()) await open;
      if (this.#end(running) && !job.isFinished) this.#succeed(running);
    } catch (error) {
      if (this.#end(running)) this.#fail(running, error);
    }
    this.#checkStopped();
  }

  /** Returns false if the worker had given the job up. */
  #end(running: Running): boolean {
    if (!this.#running.delete(running)) return false;
    this.#makeRoom(1);
    return true;
  }

  #makeRoom(jobs: number): void {
    this.#room += jobs;
    if (jobs !== 0) this.#feed.wake();
  }

  #succeed(running: Running): void {
    if (this.#succeeded.size === 0) this.#context.calls.scheduleSend(this.#completer);
    this.#succeeded.getOrInsert(running.space, []).push(running);
  }

  readonly #completer = {
    sendNow: (): void => {
      for (const [space, jobs] of this.#succeeded) {
        const completed = this.#host.leases.complete(
          space,
          jobs.map(({ lease }) => lease),
        );
        this.#request(completed.then((lost) => this.#onLost(jobs, lost)));
      }
      this.#succeeded.clear();
    },
  };

  #fail({ job, space, lease }: Running, error: unknown): void {
    const { leases } = this.#host;
    const code = error instanceof MemDbError ? error.code : undefined;
    if (!this.#hasAborted) this.#errors.ofJob(error, job);
    if (job.isFinished) return;
    if (this.#hasAborted) this.#request(leases.giveBack(space, [lease], 0));
    else if (code === 'memory-full' || code === 'storage-full')
      this.#request(leases.giveBack(space, [lease], POSTPONED_MS));
    else this.#request(leases.fail(space, lease, errorTextOf(error), code === 'too-late'));
  }

  #onLost(jobs: readonly Running[], lost: readonly number[]): void {
    for (const running of lost.map((at) => jobs[at] as Running)) {
      const { job, state } = running;
      running.state = 'lost';
      // Its `finish` may be under way.
      if (state === 'lost' || job.isFinished || job.isCommitting) continue;
      const error = new MemDbError(
        'lease-lost',
        'This attempt has lost its lease. The job runs again, unless it was deleted.',
      );
      if (this.#running.has(running)) job.abort(error);
      else this.#errors.ofJob(error, job);
    }
  }

  #planTick(): void {
    this.#tick.start(Math.min(TICK_MS_MAX, this.#leaseMs / 6, this.#timeoutMs / 4), this.#checkLeases);
  }

  readonly #checkLeases = (): void => {
    const [nowMs, leaseMs] = [this.#nowMs(), this.#leaseMs];
    const due: Running[] = [];
    for (const running of this.#running) {
      const { job, beganMs, leasedMs, state } = running;
      const overMs = nowMs - beganMs - this.#timeoutMs;
      if (overMs >= 0) {
        const error = new MemDbError(
          'timeout',
          `The job has run for over ${this.#timeoutMs} ms (the worker's timeoutMs).`,
        );
        job.abort(error);
        if (overMs >= leaseMs / 2 && this.#end(running)) this.#fail(running, error);
        continue;
      }
      if (job.isFinished) continue;
      if (nowMs - leasedMs >= leaseMs)
        job.abort(new MemDbError('lease-lost', 'The lease of the job was not renewed in time.'));
      if (state === 'leased' && nowMs - leasedMs >= leaseMs / 3) due.push(running);
    }
    for (const [space, jobs] of Map.groupBy(due, (running) => running.space)) this.#renew(space, jobs, nowMs);
    if (this.#running.size !== 0) this.#planTick();
    this.#checkStopped();
  };

  #renew(space: string, jobs: readonly Running[], sentMs: number): void {
    for (const running of jobs) running.state = 'renewing';
    const renewal = this.#host.leases
      .renew(
        space,
        jobs.map(({ lease }) => lease),
      )
      .then((lost) => {
        this.#onLost(
          jobs,
          lost.filter((at) => this.#running.has(jobs[at] as Running)),
        );
        for (const running of jobs) if (running.state === 'renewing') running.leasedMs = sentMs;
      });
    this.#request(
      renewal.finally(() => {
        for (const running of jobs) if (running.state === 'renewing') running.state = 'leased';
      }),
    );
  }

  readonly #abortAll = (): void => {
    const { calls } = this.#context;
    this.#hasAborted = true;
    for (const { job } of this.#running) job.abort(new MemDbError('aborted', 'The worker is stopping.'));
    this.#grace.start(ABORTING_MS, () => {
      this.#grace.start(calls.timeoutOf(undefined), () => this.#abandoner.abort());
      for (const running of this.#running) if (this.#end(running)) this.#fail(running, undefined);
      this.#checkStopped();
    });
  };

  /** A job whose request fails runs again when its lease has ended. */
  #request(request: Promise<unknown>): void {
    const end = (): void => {
      this.#requests--;
      this.#checkStopped();
    };
    this.#requests++;
    request.then(end, (error) => {
      this.#errors.ofWorker(error);
      end();
    });
  }

  #checkStopped(): void {
    if (this.#stopped === undefined || this.#running.size + this.#succeeded.size + this.#requests !== 0) return;
    this.#tick.stop();
    this.#grace.stop();
    this.#stopListening();
    this.#context.workers.delete(this);
    this.#stopped.resolve();
  }

  #nowMs(): number {
    return this.#context.ports.clock.monotonicMs();
  }
}
