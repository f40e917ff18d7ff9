import { type Job, MemDbError, type Queue, type Worker } from '@memdb/client';
import type { SimRandom } from '../../world/sim-random.js';
import type { Program } from '../client/program.js';
import type { SpaceContext } from './space-use.js';

const WORKERS = 3;
const LEASE_MS = 600;

/** A process with a worker. */
interface Member {
  readonly program: Program;
  readonly worker: Worker;
}

/** One call of a handler. */
interface Attempt {
  readonly number: number;
  /** Whether its worker had a reason to give the job back. */
  mayBeUncounted: boolean;
}

/** The workers of one queue, which are paused, cut off, stopped and killed. It checks how they count attempts and use their room. */
export class JobWorkers<Data> {
  readonly activity = { attempts_repeated: 0, jobs_postponed: 0, workers_killed: 0, workers_stopped: 0 };
  readonly #context: SpaceContext;
  readonly #random: SimRandom;
  readonly #queue: Queue<Data>;
  readonly #handle: (program: Program, job: Job<Data>) => Promise<void>;
  readonly #members: Member[] = [];
  readonly #stopping: Promise<void>[] = [];
  /** By the id of the job. */
  readonly #attempts: Map<string, Attempt[]> = new Map();
  readonly #running: Map<Program, Set<Attempt>> = new Map();
  #started = 0;
  #restores = 0;

  constructor(context: SpaceContext, queue: Queue<Data>, handle: (program: Program, job: Job<Data>) => Promise<void>) {
    this.#context = context;
    this.#random = context.cluster.world.random.fork('job workers');
    this.#queue = queue;
    this.#handle = handle;
  }

  /** Replaces those that have ended. */
  start(): void {
    while (this.#members.length < WORKERS) {
      const program = this.#context.newProgram(`worker-${++this.#started}`);
      const concurrency = 1 + this.#random.below(4);
      const onError = (error: unknown, job: unknown): void => {
        if (job === undefined && (error as MemDbError).code === 'memory-full')
          this.#context.broken.add(`a limit has refused a worker's own request: ${error}`);
        else if (error instanceof Error && !(error instanceof MemDbError || error instanceof HandlerError))
          this.#context.broken.add(`a handler has thrown ${error.stack}`);
      };
      const options = { concurrency, leaseMs: LEASE_MS, onError };
      const worker = program.db.work(this.#queue, (job) => this.#run(program, concurrency, job), options);
      this.#members.push({ program, worker });
    }
  }

  async #run(program: Program, concurrency: number, job: Job<Data>): Promise<void> {
    const space = `${job.space.name}`;
    const flag = (text: string): void => this.#context.broken.add(text, space);
    const [earlier, running] = [this.#attempts.getOrInsert(job.id, []), this.#running.getOrInsert(program, new Set())];
    const attempt = { number: job.attempt, mayBeUncounted: false };
    program.note(space, `begins attempt ${job.attempt} of ${JSON.stringify(job.data).slice(0, 60)}`);
    if (running.size >= concurrency) flag(`a worker runs more than its ${concurrency} jobs`);
    if (job.attempt > this.#queue.attempts + this.#restores) flag(`a job gets an attempt ${job.attempt}`);
    if (earlier.some(({ number, mayBeUncounted }) => number === job.attempt && !mayBeUncounted))
      flag(`two takes of a job are its attempt ${job.attempt}`);
    this.activity.attempts_repeated += Number(earlier.length !== 0);
    earlier.push(attempt);
    running.add(attempt);
    try {
      await this.#handle(program, job);
    } catch (error) {
      const isPostponed = error instanceof MemDbError && ['memory-full', 'storage-full'].includes(error.code);
      this.activity.jobs_postponed += Number(isPostponed);
      attempt.mayBeUncounted ||= isPostponed;
      throw error;
    } finally {
      running.delete(attempt);
    }
  }

  /** Whether a later take of this job has reached a handler. */
  isOvertaken({ id, attempt }: Job<Data>): boolean {
    return this.#attempts.get(id)?.some(({ number }) => number > attempt) === true;
  }

  /** Jobs may have come back with fewer attempts, and one that was in its last gets another. */
  onRestored(): void {
    this.#restores++;
    this.#attempts.clear();
  }

  disturb(): void {
    const random = this.#random;
    const at = random.below(this.#members.length);
    const { program } = this.#members[at];
    const kind = random.pick(['disturb', 'disturb', 'lose replies', 'kill', 'stop']);
    if (kind === 'disturb') program.disturb();
    else if (kind === 'lose replies') program.loseReplies();
    else if (kind === 'stop') this.#stop(this.#members.splice(at, 1)[0]);
    else {
      this.#members.splice(at, 1);
      this.activity.workers_killed++;
      program.kill();
    }
  }

  #stop({ program, worker }: Member): void {
    const stop = async (): Promise<void> => {
      await program.sleep(0);
      for (const attempt of this.#running.get(program) ?? []) attempt.mayBeUncounted = true;
      await worker.stop(this.#random.pick([0, 100]));
      await program.db.close();
    };
    this.activity.workers_stopped++;
    this.#stopping.push(stop());
  }

  async stop(): Promise<void> {
    for (const member of this.#members.splice(0)) this.#stop(member);
    await Promise.all(this.#stopping.splice(0));
  }
}

/** What a handler throws on purpose. */
export class HandlerError extends Error {}
