/** What the commits of a space must say about its jobs (docs/design/jobs.md#invariants). */

/** `finish` and `transfer` end by `job.finish`, the latter after a `once`. `plain` returns, and `poison` always throws. */
export type JobKind = 'finish' | 'transfer' | 'plain' | 'poison';

/** A job that a program has tried to store. Only those that are not `plain` have keys. */
export interface PlannedJob {
  readonly name: string;
  readonly kind: JobKind;
  readonly key: string | undefined;
  readonly ifWaiting: 'append' | 'replace' | 'skip';
  /** Whether a handler has returned. */
  hasReturned: boolean;
}

/** What a commit has done, in this order. */
export interface JobEvents {
  readonly finished?: PlannedJob;
  readonly cancelledKey?: string | undefined;
  readonly enqueued?: readonly PlannedJob[];
}

/** Replays the commits of one life of a space. */
export class JobHistory {
  readonly flaws: string[] = [];
  /** In the order of their commits. */
  readonly jobs: PlannedJob[] = [];
  readonly finished: Set<PlannedJob> = new Set();
  /** Those that may have been cancelled, replaced or skipped. */
  readonly #doubtful: Set<PlannedJob> = new Set();
  /** The jobs that each cancellation has met. Only one of them can have been running. */
  readonly #cancelled: PlannedJob[][] = [];

  constructor(commits: readonly JobEvents[]) {
    for (const { finished, cancelledKey, enqueued = [] } of commits) {
      if (finished !== undefined) this.#finish(finished);
      if (cancelledKey !== undefined) this.#cancel(cancelledKey);
      for (const job of enqueued) this.#enqueue(job);
    }
    for (const jobs of this.#cancelled) {
      const survivors = jobs.filter((job) => this.finished.has(job)).map(({ name }) => name);
      if (survivors.length > 1) this.flaws.push(`the jobs ${survivors} have finished after their key was cancelled`);
    }
  }

  #openWith(key: string | undefined): PlannedJob[] {
    return this.jobs.filter((job) => job.key === key && !this.finished.has(job));
  }

  #enqueue(job: PlannedJob): void {
    if (job.ifWaiting === 'replace') this.#cancel(job.key);
    if (job.ifWaiting === 'skip' && this.#openWith(job.key).length !== 0) this.#doubtful.add(job);
    this.jobs.push(job);
  }

  #cancel(key: string | undefined): void {
    const jobs = this.#openWith(key);
    for (const job of jobs) this.#doubtful.add(job);
    this.#cancelled.push(jobs);
  }

  #finish(job: PlannedJob): void {
    const at = this.jobs.indexOf(job);
    const passing = this.jobs.slice(at + 1).find((later) => later.key === job.key && this.finished.has(later));
    if (at === -1) this.flaws.push(`the job ${job.name} has finished, and was not enqueued`);
    else if (this.finished.has(job)) this.flaws.push(`the job ${job.name} has finished twice`);
    else if (job.key !== undefined && passing !== undefined)
      this.flaws.push(`the job ${job.name} has finished after the later ${passing.name} of its key`);
    this.finished.add(job);
  }

  /** Call when the space has no jobs left but the failed ones with these names. */
  checkEnd(failed: ReadonlySet<string>): void {
    for (const job of this.jobs) {
      const { name, kind, hasReturned } = job;
      const isDone = kind === 'plain' ? hasReturned : this.finished.has(job);
      if (this.finished.has(job) && failed.has(name))
        this.flaws.push(`the job ${name} has finished, and is kept as failed`);
      if (!isDone && !failed.has(name) && !this.#doubtful.has(job)) this.flaws.push(`the job ${name} is lost`);
    }
  }
}
