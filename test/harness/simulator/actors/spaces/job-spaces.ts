import { type Job, MemDbError, type Queue, queue, type Transaction } from '@memdb/client';
import { JobCommand } from '@memdb/protocol';
import { RawSpace } from '../../../support/raw-space.js';
import { checkSpaces } from '../../checks/check-spaces.js';
import { type JobEvents, JobHistory, type JobKind, type PlannedJob } from '../../checks/job-history.js';
import type { SimRandom } from '../../world/sim-random.js';
import type { Program } from '../client/program.js';
import { checkWorkers } from './check-workers.js';
import { CommitLog } from './commit-log.js';
import { HandlerError, JobWorkers } from './job-workers.js';
import { AT_REST, type Caller, comesWithin, hasMarks, type SpaceContext, type SpaceUse } from './space-use.js';

const KINDS: readonly JobKind[] = ['finish', 'finish', 'finish', 'transfer', 'transfer', 'transfer', 'plain', 'plain'];
const KEYS = ['k0', 'k1', 'k2'];
/** The time in which the workers must have run all jobs. One that has found no room waits 30 s. */
const DRAINED_MS = 90_000;

interface Data {
  readonly name: string;
  readonly padding: string;
}

/** Spaces whose jobs commit with their data, and pay into another space (docs/design/jobs.md#invariants). */
export class JobSpaces implements SpaceUse {
  readonly keys: string[];
  readonly #activity = { jobs_finished: 0, jobs_failed: 0, jobs_resumed: 0, leases_lost: 0, receipts_read: 0 };
  readonly #context: SpaceContext;
  readonly #random: SimRandom;
  readonly #prefix: string;
  readonly #queue: Queue<Data>;
  readonly #workers: JobWorkers<Data>;
  /** Only the last is ever dropped. */
  readonly #sources: readonly CommitLog<JobEvents>[];
  readonly #target: CommitLog<PlannedJob>;
  /** A space that has jobs, and at times a key that expires before they are due. */
  readonly #mail: string;
  readonly #mails: Map<PlannedJob, 'stored' | 'void' | 'unknown'> = new Map();
  readonly #planned: Map<string, PlannedJob> = new Map();
  /** The jobs that have reached a handler since `judge`, and the job of each id. */
  readonly #begun: Set<PlannedJob> = new Set();
  readonly #byId: Map<string, PlannedJob> = new Map();
  readonly #ids: Map<PlannedJob, string> = new Map();
  /** All whose commit was found. */
  readonly #committed: Set<PlannedJob> = new Set();
  #mayBeHeld = false;

  constructor(context: SpaceContext, prefix: string) {
    const { cluster, broken } = context;
    this.#context = context;
    this.#random = cluster.world.random.fork('job spaces');
    this.#prefix = prefix;
    this.#queue = queue(`${prefix}work`, undefined, {
      attempts: 4,
      backoffMs: 50,
      perSpace: this.#random.pick([undefined, 3]),
    });
    this.#workers = new JobWorkers(context, this.#queue, (program, job) => this.#handle(program, job));
    this.#sources = [0, 1, 2].map((number) => new CommitLog(`${prefix}source-${number}`, broken));
    this.#target = new CommitLog(`${prefix}target`, broken);
    this.#mail = `${prefix}mail`;
    this.keys = [...this.#sources.map(({ name }) => name), this.#target.name, this.#mail];
  }

  get activity(): Record<string, number> {
    return { ...this.#activity, ...this.#workers.activity };
  }

  get commits(): number {
    return this.#sources.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
  }

  async stage(caller: Caller): Promise<void> {
    const random = this.#random;
    const source = random.pick(this.#sources);
    this.#workers.start();
    if (random.chance(0.05)) this.#workers.disturb();
    if (!hasMarks(caller)) await source.commit(caller, () => ({}));
    else if (random.chance(0.15)) await this.#enqueueMail(caller);
    else if (source === this.#sources.at(-1) && random.chance(0.04)) await source.drop(caller);
    else await source.commit(caller, (tx) => this.#enqueue(tx));
  }

  #plan(kind: JobKind): PlannedJob {
    const random = this.#random;
    const key = kind !== 'plain' && random.chance(0.5) ? random.pick(KEYS) : undefined;
    const ifWaiting = key !== undefined && random.chance(0.2) ? random.pick(['replace', 'skip'] as const) : 'append';
    const job = { name: `j${this.#planned.size}`, kind, key, ifWaiting, hasReturned: false } as const;
    this.#planned.set(job.name, job);
    return job;
  }

  #dataOf({ name }: PlannedJob): Data {
    return { name, padding: ''.padEnd(this.#random.pick([0, 0, 0, 600])) };
  }

  /** Some of these commits pass a bound, and must leave no job. */
  #enqueue(tx: Transaction): JobEvents {
    const random = this.#random;
    const cancelledKey = random.chance(0.05) ? random.pick(KEYS) : undefined;
    const enqueued = Array.from({ length: random.pick([0, 1, 1, 2]) }, () =>
      this.#plan(random.chance(0.04) ? 'poison' : random.pick(KINDS)),
    );
    if (cancelledKey !== undefined) tx.cancel(this.#queue, cancelledKey);
    for (const job of enqueued) {
      const { key, ifWaiting } = job;
      tx.enqueue(this.#queue, this.#dataOf(job), { key, ifWaiting, delayMs: random.pick([0, 0, 0, 100, 1500]) });
    }
    if (random.chance(0.08)) tx.add('stock', -1, { min: 0 });
    return { cancelledKey, enqueued };
  }

  async #enqueueMail(caller: Caller): Promise<void> {
    const random = this.#random;
    const [space, job] = [caller.db.space(this.#mail), this.#plan('plain')];
    if (random.chance(0.3)) await caller.count(space.set('draft', '', { ttlMs: 50 }));
    const result = await caller.count(
      space.enqueue(this.#queue, this.#dataOf(job), { delayMs: random.pick([0, 2000]) }),
    );
    const failure = result instanceof MemDbError ? result.outcome : undefined;
    this.#mails.set(job, failure === undefined ? 'stored' : failure === 'unknown' ? 'unknown' : 'void');
  }

  /** It heeds no signal, and so goes on when it has lost its lease. */
  async #handle(program: Program, job: Job<Data>): Promise<void> {
    const random = this.#random;
    const name = `${job.space.name}`;
    const flag = (text: string): void => this.#context.broken.add(text, name);
    const planned = this.#planned.get(job.data.name) as PlannedJob;
    this.#begun.add(planned);
    if (this.#byId.getOrInsert(job.id, planned) !== planned || this.#ids.getOrInsert(planned, job.id) !== job.id)
      flag(`the job ${planned.name} has another id than before, or that of another job`);
    await program.sleep(random.chance(0.03) ? 900 : random.pick([0, 5, 30]));
    if (planned.kind === 'transfer') await this.#pay(program, job, planned);
    if (planned.kind === 'poison' || random.chance(0.1)) throw new HandlerError();
    if (planned.kind !== 'plain') {
      const source = this.#sources.find((one) => one.name === name) as CommitLog<JobEvents>;
      const isOvertaken = this.#workers.isOvertaken(job);
      const error = await source.commit(
        program,
        () => ({ finished: planned }),
        (work) => job.finish(work),
      );
      this.#activity.leases_lost += Number(error?.code === 'lease-lost');
      if (error !== undefined) throw error;
      if (isOvertaken)
        flag(`the attempt ${job.attempt} of ${planned.name} has finished it, after a later one had begun`);
      this.#activity.jobs_finished++;
    }
    planned.hasReturned = true;
  }

  async #pay(program: Program, job: Job<Data>, planned: PlannedJob): Promise<void> {
    const target = program.db.space(this.#target.name);
    let hasRun = false;
    const credit = async (): Promise<PlannedJob> => {
      hasRun = true;
      // Another attempt may commit meanwhile.
      if (this.#random.chance(0.2)) await program.sleep(40);
      if (this.#random.chance(0.01)) program.suspend(1000);
      return planned;
    };
    const error = await this.#target.commit(program, credit, (work) => job.once(target, work, { timeoutMs: 3000 }));
    if (error !== undefined) throw error;
    this.#activity.receipts_read += Number(!hasRun);
  }

  rest(): Promise<void> {
    return this.#workers.stop();
  }

  onRestored(isOutdated: boolean): void {
    this.#mayBeHeld = true;
    this.#workers.onRestored();
    if (isOutdated) for (const log of [...this.#sources, this.#target]) log.forget();
  }

  async judge(caller: Caller): Promise<void> {
    const { cluster, broken, options } = this.#context;
    if (!hasMarks(caller)) return this.rest();
    checkSpaces(cluster, broken);
    const isDrained = await this.#drain(caller);
    await this.rest();
    checkSpaces(cluster, broken);
    const paid = (await this.#target.read(caller)).flat().map(({ content }) => content);
    for (const job of paid.filter((one, at) => paid.indexOf(one) !== at))
      broken.add(`the job ${job.name} has paid twice`, this.#target.name);
    for (const source of this.#sources) await this.#judgeSource(caller, source, new Set(paid), isDrained);
    await this.#judgeMail(caller, isDrained);
    for (const job of this.#begun)
      if (!this.#committed.has(job)) broken.add(`the job ${job.name} has run, although its commit had not happened`);
    this.#begun.clear();
    if (options.movesClocks) return;
    this.keys.push(`${this.#prefix}trial-${this.keys.length}`);
    await checkWorkers(this.#context, caller, this.keys[this.keys.length - 1]);
  }

  /** A clock that was ahead has given late times, for which nobody waits. */
  async #drain(caller: Caller): Promise<boolean> {
    const { broken, options } = this.#context;
    const names = [...this.#sources.map(({ name }) => name), this.#mail];
    const countsOf = (name: string) => caller.db.space(name).jobs(this.#queue).count(AT_REST);
    for (const name of this.#mayBeHeld ? names : []) {
      const { waiting, running } = await countsOf(name);
      if (waiting + running !== 0) broken.add('a restore has not held its jobs', name);
      this.#activity.jobs_resumed += await new RawSpace(caller.db, name).run(JobCommand.resume, this.#queue.name);
    }
    this.#mayBeHeld = false;
    this.#workers.start();
    let left = '';
    const isEmpty = async (): Promise<boolean> => {
      const counts = await Promise.all(names.map(countsOf));
      left = JSON.stringify(counts);
      return counts.every(({ waiting, running, held }) => waiting + running + held === 0);
    };
    const isDrained = await comesWithin(caller, options.movesClocks ? 5000 : DRAINED_MS, isEmpty);
    if (!isDrained && !options.movesClocks) broken.add(`jobs are left after ${DRAINED_MS} ms: ${left}`);
    return isDrained;
  }

  async #failedIn(caller: Caller, name: string): Promise<Set<string>> {
    const failed = await Array.fromAsync(caller.db.space(name).jobs(this.#queue).list('failed', AT_REST));
    for (const { attempts } of failed)
      if (attempts < this.#queue.attempts)
        this.#context.broken.add(`a job has failed after ${attempts} attempts`, name);
    this.#activity.jobs_failed += failed.length;
    return new Set(failed.map(({ data }) => (data as Data).name));
  }

  async #judgeSource(
    caller: Caller,
    source: CommitLog<JobEvents>,
    paid: Set<PlannedJob>,
    isDrained: boolean,
  ): Promise<void> {
    const flag = (text: string): void => this.#context.broken.add(text, source.name);
    const lives = (await source.read(caller)).map((commits) => new JobHistory(commits.map(({ content }) => content)));
    if (isDrained) lives.at(-1)?.checkEnd(await this.#failedIn(caller, source.name));
    for (const { jobs, finished, flaws } of lives) {
      for (const job of jobs) this.#committed.add(job);
      for (const job of finished)
        if (job.kind === 'transfer' && !paid.has(job)) flag(`the job ${job.name} has not paid`);
      for (const flaw of flaws) flag(flaw);
    }
  }

  async #judgeMail(caller: Caller, isDrained: boolean): Promise<void> {
    const failed = await this.#failedIn(caller, this.#mail);
    for (const [job, outcome] of this.#mails) {
      if (outcome !== 'void') this.#committed.add(job);
      if (outcome === 'stored' && isDrained && !job.hasReturned && !failed.has(job.name))
        this.#context.broken.add(`the job ${job.name} is lost`, this.#mail);
    }
    this.#mails.clear();
  }
}
