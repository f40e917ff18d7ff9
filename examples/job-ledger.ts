/** Adds BullMQ jobs and does them, and records outside the database which were acknowledged and which were done. */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { type Job, Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import type { SentinelOptions } from './running-cluster.ts';

const producers = 32;
const workers = 4;
const lookMs = 20;
/** A job whose worker has lost a reply stays active until its lock expires. BullMQ's defaults wait up to a minute for that. */
const workerOptions = { concurrency: 16, lockDuration: 3_000, stalledInterval: 1_000, maxStalledCount: 100 };

export interface JobReport {
  readonly acknowledged: number;
  readonly done: number;
  /** Acknowledged, but never done. */
  readonly lost: number;
  readonly doneAgain: number;
  /** What BullMQ itself counts at the end. */
  readonly completed: number;
  /** How often each error was seen, by its first word. */
  readonly errors: Readonly<Record<string, number>>;
}

export class JobLedger {
  readonly #clients: readonly Redis[];
  readonly #queue: Queue;
  readonly #workers: readonly Worker[];
  readonly #acknowledged: Set<string> = new Set();
  readonly #runs: Map<string, number> = new Map();
  readonly #errors: Record<string, number> = {};
  #nextJob = 0;

  constructor(options: SentinelOptions & { readonly db?: number }) {
    const name = `demo-${randomUUID()}`;
    const note = (error: Error): void => this.#note(error);
    const work = async ({ id = '' }: Job): Promise<void> => {
      this.#runs.set(id, (this.#runs.get(id) ?? 0) + 1);
    };
    this.#clients = Array.from({ length: 1 + workers }, () => new Redis({ ...options, maxRetriesPerRequest: null }));
    const [first, ...others] = this.#clients;
    this.#queue = new Queue(name, { connection: first }).on('error', note);
    this.#workers = others.map((connection) =>
      new Worker(name, work, { connection, ...workerOptions }).on('error', note),
    );
  }

  get acknowledged(): number {
    return this.#acknowledged.size;
  }

  get done(): number {
    return this.#runs.size;
  }

  /** Adds jobs until `total` are acknowledged. */
  async addUpTo(total: number): Promise<void> {
    const produce = async (): Promise<void> => {
      while (this.#nextJob < total) {
        const jobId = `job-${this.#nextJob++}`;
        // BullMQ ignores an id that it has already, so a repetition adds no second job.
        await this.#repeated(() => this.#queue.add('demo', {}, { jobId }));
        this.#acknowledged.add(jobId);
      }
    };
    await Promise.all(Array.from({ length: producers }, produce));
  }

  async untilAcknowledged(count: number): Promise<void> {
    while (this.acknowledged < count) await delay(lookMs);
  }

  /** Waits until the queue is empty, then removes it and disconnects. */
  async finish(): Promise<JobReport> {
    const count = (...states: ('waiting' | 'active' | 'completed')[]): Promise<number> =>
      this.#repeated(() => this.#queue.getJobCountByTypes(...states));
    while ((await count('waiting', 'active')) > 0) await delay(lookMs);
    const completed = await count('completed');
    await Promise.all(this.#workers.map((worker) => worker.close()));
    await this.#repeated(() => this.#queue.obliterate({ count: 50 }));
    await this.#queue.close();
    for (const client of this.#clients) client.disconnect();
    return {
      acknowledged: this.acknowledged,
      done: this.done,
      lost: [...this.#acknowledged].filter((id) => !this.#runs.has(id)).length,
      doneAgain: [...this.#runs.values()].filter((runs) => runs > 1).length,
      completed,
      errors: this.#errors,
    };
  }

  /** Repeats a call after the errors with which a server says that it cannot serve at the moment. */
  async #repeated<Result>(call: () => Promise<Result>): Promise<Result> {
    for (; ; await delay(lookMs)) {
      try {
        return await call();
      } catch (error) {
        const passing = /^(INDOUBT|NOREPLICAS|CLUSTERDOWN|TRYAGAIN|LOADING|READONLY) |^ERR the script took longer/;
        if (!(error instanceof Error && passing.test(error.message))) throw error;
        this.#note(error);
      }
    }
  }

  #note({ code, message }: NodeJS.ErrnoException): void {
    const kind = typeof code === 'string' ? code : message.split(' ', 1)[0];
    this.#errors[kind] = (this.#errors[kind] ?? 0) + 1;
  }
}
