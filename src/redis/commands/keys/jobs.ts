import { JOB_ID_BYTES, JOB_LIMITS, JOB_STATES, JobCommand, type JobState, ONCE_MS } from '@memdb/protocol';
import { isJson } from '../../../collections/spaces/json-members.js';
import { SpaceJobs } from '../../../collections/spaces/space-jobs.js';
import { type Job, newJob, type RetryPolicy, type SpaceQueue } from '../../../collections/spaces/space-queue.js';
import { isValidExpiry } from '../../../model/record.js';
import { type Arguments, numberOf, syntaxError } from '../core/arguments.js';
import { type Command, commandsOf, NO_KEYS } from '../core/command.js';
import type { KeySpace } from '../core/key-space.js';
import { OK, RedisError, type Reply } from '../core/reply.js';
import { markedSpaceOf, spaceOf } from './space.js';

/** The commands on the jobs and receipts of a space (PROTOCOL.md, "Jobs"). The first argument of most is a queue. */

const { read, write } = commandsOf('internal');
type OnQueue = (queue: SpaceQueue, args: Arguments, keys: KeySpace) => Reply;
type Run = NonNullable<Command['run']>;

function checkBytes(subject: string, { length }: string, most: number): void {
  if (length > most) throw new RedisError(`TOOLARGE ${subject} has ${length} bytes, and may have ${most}.`);
}

function wholeOf(word: string, most: number = 2 ** 48): number {
  const number = numberOf(word);
  if (number < 0 || number > most) throw new RedisError(`ERR ${number} is not between 0 and ${most}`);
  return number;
}

function idOf(word: string): string {
  if (word.length !== JOB_ID_BYTES) throw new RedisError('ERR this is no id of a job');
  return word;
}

function stateOf<State extends JobState>(word: string, states: readonly State[]): State {
  return states.find((state) => state === word) ?? syntaxError();
}

function policyOf({ randomBelow }: KeySpace, attempts: string, backoffMs: string): RetryPolicy {
  return { attempts: wholeOf(attempts), backoffMs: wholeOf(backoffMs), randomBelow };
}

const reading =
  (run: OnQueue): Run =>
  (keys, [name, ...args]) => {
    const { jobs, pages, nowMs } = spaceOf(keys);
    return run((jobs ?? new SpaceJobs(pages)).queue(name, nowMs), args, keys);
  };

const editing =
  (run: OnQueue): Run =>
  (keys, [name, ...args]) =>
    spaceOf(keys).editQueue(name, (queue) => run(queue, args, keys));

/** For a command that may store the first job of a queue. */
const adding =
  (run: OnQueue): Run =>
  (keys, args) => {
    const space = markedSpaceOf(keys);
    const [name] = args;
    const names = space.jobs?.queueNames ?? [];
    if (name === '') throw new RedisError('ERR the name of a queue is empty');
    checkBytes('The name of the queue', name, JOB_LIMITS.queueNameBytes);
    if (!names.includes(name) && names.length >= JOB_LIMITS.queuesOfSpace)
      throw new RedisError(`TOOLARGE A space may have jobs in ${JOB_LIMITS.queuesOfSpace} queues.`);
    if (!names.includes(name) && space.host?.admitsQueue(name) === false)
      throw new RedisError(
        `TOOLARGE An application may have jobs in ${JOB_LIMITS.queuesOfApplication} queues. One queue serves all spaces, so its name need not have the tenant.`,
      );
    return editing(run)(keys, args);
  };

function checkJob(data: string, key: string): void {
  checkBytes('The data of the job', data, JOB_LIMITS.dataBytes);
  checkBytes('The key of the job', key, JOB_LIMITS.keyBytes);
  if (!isJson(data)) throw new RedisError('ERR the data of a job is JSON, so text needs quotes');
}

/** `queue data px|pxat ms key append|replace|skip`: the id, or nil if the job is skipped. */
const enqueue = adding((queue, [data, kind, ms, key, ifWaiting], keys) => {
  checkJob(data, key);
  if ((kind !== 'px' && kind !== 'pxat') || !['append', 'replace', 'skip'].includes(ifWaiting)) syntaxError();
  const givenMs = wholeOf(ms) + (kind === 'px' && ms !== '0' ? Math.ceil(keys.nowMs) : 0);
  // A time in the past must not pass the jobs that wait.
  const dueMs = Math.max(Math.floor(keys.expiryMs), givenMs);
  if (!isValidExpiry(dueMs)) throw new RedisError('ERR the time of the job is out of range');
  if (key !== '' && ifWaiting === 'skip' && queue.hasWaiting(key)) return null;
  if (key !== '' && ifWaiting === 'replace') queue.cancel(key);
  const id = spaceOf(keys).nextJobId();
  queue.enqueue(newJob(id, key, dueMs), data);
  return id;
});

/** `queue key`: the number of jobs that are removed. */
const cancel = editing((queue, [key]) => (key === '' ? syntaxError() : queue.cancel(key)));

function takenReply(queue: SpaceQueue, token: number, jobs: readonly Job[]): Reply {
  return [token, ...jobs.flatMap((job) => [job.id, job.attempts, job.firstDueMs, job.key, queue.dataOf(job)])];
}

/** `queue most leaseMs perSpace attempts backoffMs`. The key would log the data again, so a retry gets only the token. */
const take = editing((queue, [most, leaseMs, perSpace, attempts, backoffMs], keys) => {
  const token = spaceOf(keys).version;
  const lease = wholeOf(leaseMs, JOB_LIMITS.leaseMs);
  const policy = policyOf(keys, attempts, backoffMs);
  const jobs = queue.take(wholeOf(most, JOB_LIMITS.jobsAtOnce), token, lease, wholeOf(perSpace), policy);
  if (jobs.length === 0) return [];
  const reply = takenReply(queue, token, jobs);
  keys.abridged = [reply, token];
  return reply;
});

/** `queue token`: the reply of that take, with the jobs that still run. */
const taken = reading((queue, [token]) => takenReply(queue, numberOf(token), queue.takenBy(numberOf(token))));

/** Runs `act` for each pair of an id and a token. Returns the indexes of the pairs whose leases are lost. */
function eachLeased(queue: SpaceQueue, pairs: Arguments, act: (job: Job) => void): number[] {
  const lost: number[] = [];
  if (pairs.length % 2 !== 0) syntaxError();
  for (let at = 0; at < pairs.length; at += 2) {
    const job = queue.leased(idOf(pairs[at]), wholeOf(pairs[at + 1], Number.MAX_SAFE_INTEGER));
    if (job === undefined) lost.push(at / 2);
    else act(job);
  }
  return lost;
}

/** `queue leaseMs (id token)…` */
const renew = editing((queue, [leaseMs, ...pairs]) => {
  const lost = eachLeased(queue, pairs, (job) => queue.renew(job, wholeOf(leaseMs, JOB_LIMITS.leaseMs)));
  queue.findFirstLease();
  return lost;
});

/** `queue (id token)…` */
const done = editing((queue, pairs) => eachLeased(queue, pairs, (job) => queue.finish(job)));

/** `queue id token`, as a write of a commit, which it takes back if the lease is lost. */
const finish = editing((queue, pair) => {
  if (eachLeased(queue, pair, (job) => queue.finish(job)).length === 0) return OK;
  throw new RedisError('LEASE This attempt no longer has the lease of its job, so it has written nothing.');
});

/** `queue attempts backoffMs error id token`: when the next attempt is due; 0 if there is none, and nil if the lease is lost. */
const fail = editing((queue, [attempts, backoffMs, error, ...pair], keys) => {
  let nextMs: number | null = null;
  eachLeased(queue, pair, (job) => {
    nextMs = queue.fail(job, error, policyOf(keys, attempts, backoffMs));
  });
  return nextMs;
});

/** `queue pauseMs (id token)…` */
const release = editing((queue, [pauseMs, ...pairs]) =>
  eachLeased(queue, pairs, (job) => queue.release(job, wholeOf(pauseMs, JOB_LIMITS.leaseMs))),
);

/** `id firstDueMs`: the result, or nil if the job may still commit here. */
function receipt(keys: KeySpace, [id, firstDueMs]: Arguments): Reply {
  const result = spaceOf(keys).jobs?.resultOf(idOf(id), wholeOf(firstDueMs));
  if (result !== undefined || Math.max(keys.nowMs, keys.expiryMs) < wholeOf(firstDueMs) + ONCE_MS)
    return result ?? null;
  throw new RedisError(
    'TOOLATE The job was first due over seven days ago, so the space may have forgotten whether it has committed there.',
  );
}

/** `id firstDueMs result [load]`, as a write of a commit, which it takes back if the job has a receipt. A restore uses `load`. */
function keep(keys: KeySpace, args: Arguments): Reply {
  const space = markedSpaceOf(keys);
  const [id, firstDueMs, result, mode] = args;
  checkBytes('The result of once', result, JOB_LIMITS.dataBytes);
  if (mode !== 'load' && receipt(keys, args) !== null) throw new RedisError('RECEIPT Another attempt has committed.');
  const kept = { id: idOf(id), firstDueMs: wholeOf(firstDueMs), result };
  if (mode !== 'load' || space.jobs?.resultOf(kept.id, kept.firstDueMs) === undefined) space.keepReceipt(kept);
  return OK;
}

/** For each queue its name, its counts, and when its first waiting job is due. */
function queues(keys: KeySpace): Reply {
  const { jobs, nowMs } = spaceOf(keys);
  return (jobs?.queuesAt(nowMs) ?? []).map((facts) => [
    facts.name,
    ...JOB_STATES.map((state) => facts[state]),
    facts.dueMs,
  ]);
}

/** `queue state after most details`, or `queue failed '' 1 details id`: the place of the next page or nil, and the jobs. */
const list = reading((queue, [state, after, most, details, id]) => {
  const limit = Math.max(1, wholeOf(most, JOB_LIMITS.jobsAtOnce));
  const jobs =
    id === undefined
      ? queue.list(stateOf(state, JOB_STATES), after, limit + 1)
      : [queue.failedJob(idOf(id)) ?? []].flat();
  const rows: Reply[] = [];
  for (let bytes = 0; rows.length < Math.min(limit, jobs.length) && bytes < JOB_LIMITS.dataBytes;) {
    const job = jobs[rows.length];
    const [data, error] = details === '1' ? [queue.dataOf(job), queue.errorOf(job)] : [];
    rows.push([job.id, job.key, job.attempts, job.firstDueMs, job.timeMs, data ?? null, error ?? null]);
    bytes += (data?.length ?? 0) + (error?.length ?? 0);
  }
  return [rows.length < jobs.length ? jobs[rows.length - 1].entry : null, rows];
});

/** Runs `act` for those of these failed jobs that exist. Returns their number. */
function eachFailed(queue: SpaceQueue, ids: Arguments, act: (job: Job) => void): number {
  return ids.filter((id) => {
    const job = queue.failedJob(idOf(id));
    if (job !== undefined) act(job);
    return job !== undefined;
  }).length;
}

/** Runs `act` for the first held jobs. Returns their number. */
function eachHeld(queue: SpaceQueue, act: (job: Job) => void): number {
  const jobs = queue.list('held', '', JOB_LIMITS.jobsAtOnce);
  for (const job of jobs) act(job);
  return jobs.length;
}

/** `queue id…` */
const retry = editing((queue, ids) => eachFailed(queue, ids, (job) => queue.revive(job)));
/** `queue` */
const resume = editing((queue) => eachHeld(queue, (job) => queue.revive(job)));

/** `queue held`, or `queue failed id…` */
const discard = editing((queue, [state, ...ids]) =>
  stateOf(state, ['failed', 'held']) === 'held'
    ? eachHeld(queue, (job) => queue.discard(job))
    : eachFailed(queue, ids, (job) => queue.discard(job)),
);

/** `queue failed|held id key attempts firstDueMs timeMs data error` */
const load = adding((queue, [state, id, key, attempts, firstDueMs, timeMs, data, error]) => {
  checkJob(data, key);
  const job = { ...newJob(idOf(id), key, wholeOf(firstDueMs)), attempts: wholeOf(attempts), timeMs: wholeOf(timeMs) };
  queue.load(stateOf(state, ['failed', 'held']), job, data, error);
  return OK;
});

const options = { keys: NO_KEYS };
export const JOB_COMMANDS: readonly Command[] = [
  write(JobCommand.enqueue, 7, enqueue, options),
  write(JobCommand.cancel, 3, cancel, options),
  write(JobCommand.take, 7, take, options),
  read(JobCommand.taken, 3, taken, options),
  write(JobCommand.renew, -5, renew, options),
  write(JobCommand.done, -4, done, options),
  write(JobCommand.finish, 4, finish, options),
  write(JobCommand.fail, 7, fail, options),
  write(JobCommand.release, -5, release, options),
  read(JobCommand.receipt, 3, receipt, options),
  write(JobCommand.keep, -4, keep, options),
  read(JobCommand.queues, 1, queues, options),
  read(JobCommand.list, -6, list, options),
  write(JobCommand.retry, -3, retry, options),
  write(JobCommand.resume, 2, resume, options),
  write(JobCommand.discard, -3, discard, options),
  write(JobCommand.load, 10, load, options),
];
