import { ownCopy } from '@memdb/protocol';
import type { KeyAnswer } from '../../collections/buckets/key-lender.js';
import type { LongCall, LongOutcome } from '../../collections/executor.js';
import { REPLY_BYTES_MAX } from '../../model/limits.js';
import { sourceIn } from '../../model/script-sources.js';
import { Span } from '../../model/span.js';
import type { Random } from '../../ports/random.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Thread } from '../../ports/thread.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { reportUnexpected } from '../../requests/error-boundary.js';
import { StorageError } from '../../storage/log/storage-error.js';
import { RedisError } from '../commands/core/reply.js';
import type { Scripts } from '../commands/core/scripts.js';
import {
  type LongAnswer,
  type LongQuery,
  type LongRequest,
  type LongResult,
  type Lua,
  unpackPages,
} from './long-call.js';

export interface CommandThreadsOptions {
  readonly lua: Lua;
  readonly timers: Timers;
  readonly random: Random;
  readonly telemetry: Telemetry;
  readonly scripts: Scripts;
  readonly scriptTimeoutMs: () => number;
  readonly mainThreadFuel: () => number;
  readonly failAll: (commands: Span, error: unknown) => Span;
}

/** A database gets its first thread even beyond these, so that endless scripts delay no other database. */
const [THREADS_OF_DATABASE_MAX, THREADS_MAX] = [4, 32];
const IDLE_THREAD_MS = 60_000;
/** A thread that has had this much input and output is ended, which returns its memory at once. */
const REUSED_THREAD_BYTES_MAX: number = 16 * 1024 * 1024;
/** So is one that keeps this many bytes of what it has fetched. */
const KEPT_BYTES_MAX: number = 64 * 1024 * 1024;
const PAGE_BYTES_PER_ANSWER: number = 128 * 1024;
/** A job that has read no more than this never gives way. */
const SMALL_JOB_BYTES_MAX: number = 1024 * 1024;

interface Job {
  readonly call: LongCall;
  readonly done: (outcome: LongOutcome) => void;
  worker: Worker | undefined;
  movedBytes: number;
  /** What it has read in this run. Its thread takes several times as much memory. */
  readBytes: number;
  /** Whether it has been stopped for the sake of the large job, and must become that in order to run again. */
  hasGivenWay: boolean;
  hasScript: boolean;
}

interface Worker {
  readonly thread: Thread<LongRequest>;
  job: Job | undefined;
  /** Ends the job's scripts, or the idle thread. */
  timer: Timer | undefined;
  /** Of the pages that it keeps for later jobs. */
  pageBytes: number;
}

/** The threads in which long commands run, one in each (docs/design/commands.md#long-commands). They start on demand. */
export class CommandThreads {
  readonly #options: CommandThreadsOptions;
  readonly #workers: Set<Worker> = new Set();
  readonly #waiting: Set<Job> = new Set();
  readonly #started: Counter;
  /** The one job that goes on although all jobs together have read more than the node can afford. */
  #large: Job | undefined;

  constructor(options: CommandThreadsOptions) {
    this.#options = options;
    this.#started = options.telemetry.counter(
      'redis_slow_scripts_total',
      'Lua scripts and long commands that needed a thread.',
    );
  }

  /** Returns the function that cancels the call. */
  run(call: LongCall, done: (outcome: LongOutcome) => void): () => void {
    const job: Job = {
      call,
      done,
      worker: undefined,
      movedBytes: call.commands.length,
      readBytes: 0,
      hasGivenWay: false,
      hasScript: false,
    };
    this.#started.value++;
    this.#waiting.add(job);
    this.#startWaitingJobs();
    return () => {
      this.#waiting.delete(job);
      if (job.worker !== undefined) this.#end(job.worker);
    };
  }

  /** The calls in which a script has begun, each with the function that ends it without effect. */
  get runningScripts(): { readonly call: LongCall; readonly stop: (error: RedisError) => void }[] {
    return [...this.#workers].flatMap(({ job }) =>
      job?.hasScript ? [{ call: job.call, stop: (error: RedisError) => this.#fail(job, error) }] : [],
    );
  }

  stop(): void {
    this.#waiting.clear();
    for (const worker of this.#workers) this.#end(worker);
  }

  #startWaitingJobs(): void {
    if (this.#large?.worker === undefined) this.#large = undefined;
    for (const job of this.#waiting) {
      const busy = [...this.#workers].flatMap((worker) => worker.job ?? []);
      const ofDatabase = busy.filter(({ call }) => call.facts.database === job.call.facts.database);
      if (ofDatabase.length >= (busy.length < THREADS_MAX ? THREADS_OF_DATABASE_MAX : 1)) continue;
      if (job.hasGivenWay && !this.#becomesLarge(job)) continue;
      this.#waiting.delete(job);
      this.#start(job);
    }
  }

  #becomesLarge(job: Job): boolean {
    this.#large ??= job;
    return this.#large === job;
  }

  /** Counts what a job reads, and returns whether it may have that. Otherwise it ends as if its keys were outdated. */
  #mayRead(job: Job, bytes: number): boolean {
    const { replyBytesMax = REPLY_BYTES_MAX } = job.call.facts;
    job.readBytes += bytes;
    if (job.hasGivenWay) return job === this.#large;
    if (job.readBytes <= SMALL_JOB_BYTES_MAX) return true;
    const allBytes = [...this.#workers].reduce((sum, worker) => sum + (worker.job?.readBytes ?? 0), 0);
    if (allBytes <= replyBytesMax / 2 || this.#becomesLarge(job)) return true;
    job.hasGivenWay = true;
    return false;
  }

  #start(job: Job): void {
    const { random, timers, mainThreadFuel } = this.#options;
    const { store, scripts: _askedForLater, ...call } = job.call;
    try {
      const worker = [...this.#workers].find((one) => one.job === undefined) ?? this.#startWorker();
      this.#setTimer(worker, undefined);
      worker.job = job;
      job.worker = worker;
      const commands = ownCopy(call.commands, 0, call.commands.length);
      const seed = random.uint32() * 2 ** 16 + (random.uint32() >>> 16);
      const request = { ...call, commands, hasStore: store !== undefined, mainThreadFuel: mainThreadFuel(), seed };
      worker.thread.post(request, [commands.buffer as ArrayBuffer]);
    } catch (error) {
      if (error instanceof StorageError) throw error;
      timers.endOfTurn(() => this.#fail(job, threadError(error as Error)));
    }
  }

  #startWorker(): Worker {
    const thread = this.#options.lua.startThread({
      onReady: () => {},
      onQuery: (query) => this.#answer(worker, query),
      onReply: (result) => this.#onResult(worker, result),
      onFailed: (error) => {
        // Damaged memory must end the node.
        if (error instanceof StorageError) throw error;
        if (worker.job === undefined) this.#end(worker);
        else this.#fail(worker.job, threadError(error));
      },
    });
    const worker: Worker = { thread, job: undefined, timer: undefined, pageBytes: 0 };
    this.#workers.add(worker);
    return worker;
  }

  #answer(worker: Worker, query: LongQuery): LongAnswer {
    const { telemetry, scripts, timers, scriptTimeoutMs } = this.#options;
    const job = worker.job as Job;
    const { store } = job.call;
    switch (query.kind) {
      case 'pages': {
        const bodies: (string | null)[] = [];
        let bytes = 0;
        while (bodies.length < query.names.length && bytes < PAGE_BYTES_PER_ANSWER) {
          const body = store?.pages.read(query.names[bodies.length]) ?? null;
          bodies.push(body);
          bytes += body?.length ?? 0;
        }
        worker.pageBytes += bytes;
        return this.#mayRead(job, bytes) ? bodies : [];
      }
      case 'keys': {
        const answer = store?.answer(query.question);
        if (answer instanceof Uint8Array) job.movedBytes += answer.length;
        return this.#mayRead(job, bytesOfAnswer(answer)) ? answer : undefined;
      }
      case 'names':
        return store?.names.reserve(query.count);
      case 'source':
        return sourceIn(job.call.scripts, query.sha) ?? scripts.find(query.sha)?.source;
      case 'log':
        telemetry.log(query.level, query.event, query.fields);
        return undefined;
      case 'unexpected-error':
        reportUnexpected(telemetry, 'proposer', query.stack);
        return undefined;
      case 'script-begins': {
        job.hasScript = true;
        const ms = scriptTimeoutMs();
        const error = `ERR the script was stopped after ${ms / 1000} s (limits.script_timeout), and nothing was changed`;
        this.#setTimer(
          worker,
          timers.start(ms, () => this.#fail(job, new RedisError(error))),
        );
        return undefined;
      }
    }
  }

  #onResult(worker: Worker, result: LongResult): void {
    const job = worker.job as Job;
    if (job.hasGivenWay && job !== this.#large) {
      this.#waiting.add(Object.assign(job, { readBytes: 0, hasScript: false }));
      job.worker = worker.job = undefined;
      this.#end(worker);
      return;
    }
    worker.job = undefined;
    job.worker = undefined;
    if (result.kind === 'done')
      job.movedBytes += result.pageRuns.reduce((sum, run) => sum + run.length, result.reply.length);
    const hasIdleThread = [...this.#workers].some((other) => other !== worker && other.job === undefined);
    const hasMuchGarbage =
      result.kind === 'refused' || job.movedBytes > REUSED_THREAD_BYTES_MAX || worker.pageBytes > KEPT_BYTES_MAX;
    if (hasMuchGarbage || (hasIdleThread && this.#waiting.size === 0)) this.#end(worker);
    else
      this.#setTimer(
        worker,
        this.#options.timers.start(IDLE_THREAD_MS, () => this.#end(worker)),
      );
    this.#startWaitingJobs();
    job.done(
      result.kind !== 'done' ? result : { ...result, pageRuns: result.pageRuns.map((run) => () => unpackPages(run)) },
    );
  }

  /** Ends a job without effect. */
  #fail(job: Job, error: RedisError): void {
    if (job.worker !== undefined) this.#end(job.worker);
    const reply = this.#options.failAll(new Span().pointToWholeArray(job.call.commands), error).copy();
    job.done({ kind: 'done', isStopped: true, reply, next: undefined, readyKeys: [], pageRuns: [] });
  }

  #setTimer(worker: Worker, timer: Timer | undefined): void {
    if (worker.timer !== undefined) this.#options.timers.stop(worker.timer);
    worker.timer = timer;
  }

  #end(worker: Worker): void {
    this.#setTimer(worker, undefined);
    worker.thread.end();
    if (worker.job !== undefined) worker.job.worker = undefined;
    worker.job = undefined;
    this.#workers.delete(worker);
    this.#startWaitingJobs();
  }
}

function bytesOfAnswer(answer: KeyAnswer | undefined): number {
  if (answer instanceof Uint8Array) return answer.length;
  return answer?.names.reduce((sum, { length }) => sum + length, 0) ?? 0;
}

function threadError({ message }: Error): RedisError {
  return new RedisError(`ERR the script or command ended its thread, and nothing was changed: ${message}`);
}
