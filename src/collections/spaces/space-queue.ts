import { boundAbovePrefix, JOB_ID_BYTES, JOB_LIMITS, type JobState } from '@memdb/protocol';
import type { QueueFacts } from '../../model/queue-facts.js';
import type { PageReader } from '../page-reader.js';
import { NUMBER_BYTES, sortableNumber, sortableNumberAt } from '../sortable-number.js';
import type { Tree } from '../tree.js';
import { CHILDLESS_PAGE_PREFIX, type LeafValue, PageBodyParser, sized, varint } from '../tree-node.js';
import { fuelToStore } from '../work.js';
import { JobRange } from './space-range.js';

/** The letter after a queue's number in the keys of the tree (docs/design/log-format.md#jobs). */
const Range = {
  behind: 'b',
  error: 'e',
  failed: 'f',
  held: 'h',
  first: 'o',
  running: 'r',
  stopped: 's',
  waiting: 'w',
} as const;
type JobRangeName = 'behind' | JobState;
/** The length of what all keys of one range of a queue begin with. */
const START_BYTES = 3;

/** What a job counts beside its key and its data. It is the same in all states, so that a full application can be drained. */
const JOB_BYTES = 64;
const BACKOFF_MS_MAX = 3_600_000;
const REAPED_MAX = 256;
const LEASE_ENDED = 'Its worker has not renewed the lease. It may have died, or stalled.';

/** A job without its data. Text has one character for each byte. */
export interface JobHead {
  readonly id: string;
  /** Jobs with the same key run one at a time. Empty for none. */
  readonly key: string;
  readonly attempts: number;
  /** It never changes, since receipts are kept by it. */
  readonly firstDueMs: number;
  /** When it is due, when its lease ends, or when it has failed. */
  readonly timeMs: number;
  /** Of its lease; otherwise 0. */
  readonly token: number;
  /** Whether it was cancelled while it ran, and gets no further attempt. */
  readonly isCancelled: boolean;
}

export interface Job extends JobHead {
  readonly range: JobRangeName;
  /** Its key in the tree. */
  readonly entry: string;
}

export interface RetryPolicy {
  readonly attempts: number;
  readonly backoffMs: number;
  readonly randomBelow: (bound: number) => number;
}

function encodeHead({ id, key, attempts, firstDueMs, timeMs, token, isCancelled }: JobHead): string {
  return id + varint(token) + varint(2 * attempts + Number(isCancelled)) + varint(firstDueMs) + varint(timeMs) + key;
}

function jobOf(range: JobRangeName, entry: string): Job {
  const body = new PageBodyParser(CHILDLESS_PAGE_PREFIX + entry);
  body.skip(START_BYTES);
  if (range === 'behind' || range === 'held') body.sized();
  if (range !== 'running' && range !== 'failed') body.skip(NUMBER_BYTES);
  const [id, token, flagged] = [body.text(JOB_ID_BYTES), body.varint(), body.varint()];
  const [firstDueMs, timeMs] = [body.varint(), body.varint()];
  const attempts = Math.floor(flagged / 2);
  return { range, entry, id, key: body.rest(), attempts, firstDueMs, timeMs, token, isCancelled: flagged % 2 === 1 };
}

/** A job that has not run yet. */
export function newJob(id: string, key: string, dueMs: number): JobHead {
  return { id, key, attempts: 0, firstDueMs: dueMs, timeMs: dueMs, token: 0, isCancelled: false };
}

/**
 * The jobs of one queue in a space, during one command (docs/design/jobs.md). A job is one entry, whose key has its state, so that long
 * data keeps its page. Hot path.
 *
 * Invariant: of the jobs with one key, at most one is waiting or running, and the others are behind it.
 */
export class SpaceQueue {
  /** Its counts and times are brought up to date by `summarize`. */
  facts: QueueFacts;
  isChanged = false;
  grownBytes = 0;
  readonly #tree: Tree;
  readonly #pages: PageReader;
  readonly #nowMs: number;
  readonly #prefix: string;

  constructor(tree: Tree, pages: PageReader, facts: QueueFacts, nowMs: number) {
    this.#tree = tree;
    this.#pages = pages;
    this.facts = facts;
    this.#nowMs = Math.floor(nowMs);
    this.#prefix = JobRange.queues + String.fromCharCode(facts.number);
  }

  get isEmpty(): boolean {
    return this.#tree.keyAt(this.#tree.rankOf(this.#prefix))?.startsWith(this.#prefix) !== true;
  }

  /** The first jobs of a range whose place begins with `place`, from the bound `from` on. */
  #jobsAt(range: JobRangeName, place: string, most: number, from = ''): Job[] {
    const start = this.#prefix + Range[range] + place;
    const rank = this.#tree.rankOf(from > start ? from : start);
    const jobs: Job[] = [];
    this.#tree.eachKey(rank, rank + most, (entry) => entry.startsWith(start) && jobs.push(jobOf(range, entry)));
    return jobs;
  }

  #countOf(range: JobRangeName, below?: string): number {
    const start = this.#prefix + Range[range];
    return this.#tree.rankOf(below === undefined ? boundAbovePrefix(start) : start + below) - this.#tree.rankOf(start);
  }

  #put(range: JobRangeName, place: string, job: JobHead, data: LeafValue): void {
    const tree = this.#tree;
    const { count } = tree;
    const entry = this.#prefix + Range[range] + place + encodeHead(job);
    if (typeof data === 'string') tree.put(entry, data);
    else {
      this.#pages.work.spend(fuelToStore(entry.length));
      tree.putStored(entry, data, -1, true);
    }
    this.grownBytes += (tree.count - count) * (JOB_BYTES + job.key.length + data.length);
    if (range === 'failed' || range === 'held') tree.put(this.#stoppedEntryOf(job), '');
    this.isChanged = true;
  }

  /** Orders the failed and held jobs by age. */
  #stoppedEntryOf({ id, firstDueMs }: JobHead): string {
    return this.#prefix + Range.stopped + sortableNumber(firstDueMs) + id;
  }

  /** Returns its data. */
  #remove(job: Job): LeafValue {
    const { range, entry, key } = job;
    const data = this.#tree.storedValueOf(entry) as LeafValue;
    this.#tree.delete(entry);
    if (range === 'failed' || range === 'held') this.#tree.delete(this.#stoppedEntryOf(job));
    this.grownBytes -= JOB_BYTES + key.length + data.length;
    this.isChanged = true;
    return data;
  }

  /** Removes a job for good. If it is the first of its key, `#advance` must follow. */
  discard(job: Job): void {
    this.#remove(job);
    this.#tree.delete(this.#prefix + Range.error + job.id);
  }

  dataOf({ entry }: Job): string {
    return this.#tree.get(entry) as string;
  }

  /** The error of its last attempt that failed. */
  errorOf({ id }: Job): string | undefined {
    return this.#tree.get(this.#prefix + Range.error + id) || undefined;
  }

  /** The entry that has the place of the first job with this key. */
  #firstOf(key: string): string {
    return this.#prefix + Range.first + key;
  }

  /** Makes a job wait for its time. It must be the first of its key. */
  #schedule(job: JobHead, data: LeafValue): void {
    const place = sortableNumber(job.timeMs);
    this.#put('waiting', place, job, data);
    if (job.key !== '') this.#tree.put(this.#firstOf(job.key), place + job.id);
  }

  /** Puts a job behind those with the same key in a range that is ordered by key. */
  #lineUp(range: 'behind' | 'held', job: JobHead, data: LeafValue): void {
    const start = this.#prefix + Range[range] + sized(job.key);
    const last = this.#tree.keyAt(this.#tree.rankOf(`${start}\xff`) - 1);
    const position = last?.startsWith(start) ? sortableNumberAt(last, start.length) + 1 : 0;
    this.#put(range, sized(job.key) + sortableNumber(position), job, data);
  }

  enqueue(job: JobHead, data: LeafValue): void {
    if (job.key !== '' && this.#tree.has(this.#firstOf(job.key))) this.#lineUp('behind', job, data);
    else this.#schedule(job, data);
  }

  /** The first job of a key has ended, so the next may run. */
  #advance(key: string): void {
    if (key === '') return;
    const [next] = this.#jobsAt('behind', sized(key), 1);
    if (next === undefined) this.#tree.delete(this.#firstOf(key));
    else this.#schedule({ ...next, timeMs: Math.max(this.#nowMs, next.timeMs) }, this.#remove(next));
  }

  /** The job with this key that waits for its time, or runs. */
  #firstJobOf(key: string): Job | undefined {
    const place = this.#tree.get(this.#firstOf(key));
    if (place === undefined) return undefined;
    return this.#jobsAt('waiting', place, 1)[0] ?? this.#jobsAt('running', place.slice(NUMBER_BYTES), 1)[0];
  }

  /** Whether a job with this key has yet to begin. */
  hasWaiting(key: string): boolean {
    return this.#firstJobOf(key)?.range === 'waiting' || this.#jobsAt('behind', sized(key), 1).length !== 0;
  }

  /** Removes the jobs of a key, and returns their number. One that runs may finish, but gets no further attempt. */
  cancel(key: string): number {
    const first = this.#firstJobOf(key);
    const jobs = (['behind', 'held'] as const).flatMap((range) =>
      this.#jobsAt(range, sized(key), Number.POSITIVE_INFINITY),
    );
    if (first?.range === 'waiting') jobs.push(first);
    else if (first?.isCancelled === false)
      this.#put('running', '', { ...first, isCancelled: true }, this.#remove(first));
    for (const job of jobs) this.discard(job);
    if (first?.range === 'waiting') this.#advance(key);
    return jobs.length;
  }

  /** The attempt counts from here, so that a job which kills its workers has a bound too. */
  take(most: number, token: number, leaseMs: number, perSpace: number, policy: RetryPolicy): Job[] {
    const [nowMs, endMs] = [this.#nowMs, this.#nowMs + leaseMs];
    if (this.facts.leaseMs !== 0 && this.facts.leaseMs <= nowMs) this.#reap(policy);
    const room = perSpace === 0 ? most : Math.min(most, perSpace - this.#countOf('running'));
    const taken: Job[] = [];
    let bytes = 0;
    for (const job of this.#jobsAt('waiting', '', room)) {
      if (job.timeMs > nowMs || bytes >= JOB_LIMITS.dataBytes) break;
      const head = { ...job, attempts: job.attempts + 1, timeMs: endMs, token };
      const data = this.#remove(job);
      this.#put('running', '', head, data);
      taken.push({ ...head, range: 'running', entry: this.#prefix + Range.running + encodeHead(head) });
      bytes += data.length;
    }
    const { facts } = this;
    const isFirstLease = taken.length !== 0 && (facts.leaseMs === 0 || endMs < facts.leaseMs);
    this.isChanged ||= facts.perSpace !== perSpace;
    this.facts = { ...facts, perSpace, asked: facts.asked + most, leaseMs: isFirstLease ? endMs : facts.leaseMs };
    return taken;
  }

  /** The jobs that run under this token. */
  takenBy(token: number): Job[] {
    return this.#running.filter((job) => job.token === token);
  }

  get #running(): Job[] {
    return this.#jobsAt('running', '', Number.POSITIVE_INFINITY);
  }

  #reap(policy: RetryPolicy): void {
    const lapsed = this.#running.filter(({ timeMs }) => timeMs <= this.#nowMs);
    for (const job of lapsed.slice(0, REAPED_MAX)) this.fail(job, LEASE_ENDED, policy);
    this.findFirstLease();
  }

  /** Call after renewals. Otherwise the space would be offered when the old leases end. */
  findFirstLease(): void {
    const leaseMs = this.#running.reduce((firstMs, { timeMs }) => Math.min(firstMs || timeMs, timeMs), 0);
    this.isChanged ||= leaseMs !== this.facts.leaseMs;
    this.facts = { ...this.facts, leaseMs };
  }

  /** A job that still runs under this token. No clock has a say. */
  leased(id: string, token: number): Job | undefined {
    return this.#jobsAt('running', id + varint(token), 1)[0];
  }

  renew(job: Job, leaseMs: number): void {
    this.#put('running', '', { ...job, timeMs: this.#nowMs + leaseMs }, this.#remove(job));
  }

  finish(job: Job): void {
    this.discard(job);
    this.#advance(job.key);
  }

  /** Gives a running job back. Its attempt does not count. */
  release(job: Job, pauseMs: number): void {
    if (job.isCancelled) this.finish(job);
    else
      this.#schedule(
        { ...job, attempts: job.attempts - 1, timeMs: this.#nowMs + pauseMs, token: 0 },
        this.#remove(job),
      );
  }

  /** Ends an attempt. Returns when the next is due; 0 if there is none. */
  fail(job: Job, error: string, { attempts, backoffMs, randomBelow }: RetryPolicy): number {
    if (job.isCancelled) {
      this.finish(job);
      return 0;
    }
    const data = this.#remove(job);
    this.#keepError(job, error);
    if (job.attempts >= attempts) {
      this.#put('failed', '', { ...job, timeMs: this.#nowMs, token: 0 }, data);
      this.#advance(job.key);
      return 0;
    }
    // The jitter parts a job that kills its worker from those that have died with it.
    const longestMs = Math.min(BACKOFF_MS_MAX, backoffMs * 2 ** Math.min(32, job.attempts - 1));
    const timeMs = this.#nowMs + Math.ceil(longestMs / 2 + randomBelow(longestMs / 2));
    this.#schedule({ ...job, timeMs, token: 0 }, data);
    return timeMs;
  }

  /** It does not count in the size of the space, so no limit refuses a failure. */
  #keepError({ id }: JobHead, error: string): void {
    this.#tree.put(this.#prefix + Range.error + id, error.slice(0, JOB_LIMITS.errorBytes));
  }

  failedJob(id: string): Job | undefined {
    return this.#jobsAt('failed', id, 1)[0];
  }

  /** Gives a failed job all its attempts again, or lets a held one go on. */
  revive(job: Job): void {
    const isFailed = job.range === 'failed';
    const timeMs = isFailed ? this.#nowMs : Math.max(this.#nowMs, job.timeMs);
    this.enqueue({ ...job, attempts: isFailed ? 0 : job.attempts, timeMs }, this.#remove(job));
  }

  /** Stores a job of a backup or an export. Its error, even an empty one, stays as long as the job, and so keeps a second load out. */
  load(state: 'failed' | 'held', job: JobHead, data: string, error: string): void {
    if (this.#tree.has(this.#prefix + Range.error + job.id)) return;
    if (state === 'failed') this.#put(state, '', job, data);
    else this.#lineUp(state, job, data);
    this.#keepError(job, error);
  }

  /** Up to `most` jobs in a state, after the one with this `entry`. The waiting jobs of each key come in their order. */
  list(state: JobState, after: string, most: number): Job[] {
    const isBehind = after[START_BYTES - 1] === Range.behind;
    const from = after && `${this.#prefix}${after.slice(START_BYTES - 1)}\0`;
    const jobs = isBehind ? [] : this.#jobsAt(state, '', most, from);
    return state === 'waiting'
      ? [...jobs, ...this.#jobsAt('behind', '', most - jobs.length, isBehind ? from : '')]
      : jobs;
  }

  /** What the root is to say. */
  summarize(): QueueFacts {
    const { facts } = this;
    const [running, scheduled] = [this.#countOf('running'), this.#countOf('waiting')];
    const dueMs = scheduled === 0 ? 0 : this.#jobsAt('waiting', '', 1)[0].timeMs;
    const due = dueMs === 0 || dueMs > this.#nowMs ? 0 : this.#countOf('waiting', sortableNumber(this.#nowMs + 1));
    const [failed, held] = [this.#countOf('failed'), this.#countOf('held')];
    const stopped = failed + held === 0 ? undefined : this.#tree.keyAt(this.#tree.rankOf(this.#prefix + Range.stopped));
    return {
      ...facts,
      waiting: scheduled + this.#countOf('behind'),
      running,
      failed,
      held,
      stoppedDueMs: stopped === undefined ? 0 : sortableNumberAt(stopped, START_BYTES),
      dueMs,
      leaseMs: running === 0 ? 0 : facts.leaseMs,
      ready: facts.perSpace === 0 ? due : Math.max(0, Math.min(due, facts.perSpace - running)),
    };
  }
}
