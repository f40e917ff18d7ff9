import { type Job, type MemDbError, queue, type Transaction } from '@memdb/client';
import { AT_REST, type Caller, comesWithin, type SpaceContext } from './space-use.js';

const [JOBS, CONCURRENCY] = [5, 2];
/** In this time each replica has offered a due job to the only worker. */
const FROZEN_MS = 3000;
/** A lost offer costs a second. The rest is for connecting and taking, also between zones. */
const TAKEN_MS = 3000;

/** Stages in a healthy cluster what faults would excuse, or hardly ever give. `name` is that of a new space, and of its queue. */
export async function checkWorkers(context: SpaceContext, caller: Caller, name: string): Promise<void> {
  await checkOffers(context, caller, name);
  await checkStaleAttempt(context, caller, name);
}

/**
 * Jobs whose offers a frozen worker has got go to another, that takes only as
 * many as it can run, and its stop gives them back uncounted.
 */
async function checkOffers(context: SpaceContext, caller: Caller, name: string): Promise<void> {
  const flag = (text: string): void => context.broken.add(text, name);
  const [space, trial] = [caller.db.space(name), queue(name)];
  const [frozen, other] = ['frozen', 'other'].map((kind) => context.newProgram(`${kind}-worker-of-${name}`));
  await Promise.all([frozen.db.ready(), other.db.ready()]);
  frozen.db.work(trial, () => {});
  await caller.sleep(1000);
  context.cluster.world.pause(frozen.name);
  await space.transaction((tx) => {
    for (let number = 0; number < JOBS; number++) tx.enqueue(trial, number);
  }, AT_REST);
  await caller.sleep(FROZEN_MS);
  frozen.kill();

  let begun = 0;
  const waitForStop = ({ signal }: Job): Promise<never> => {
    begun++;
    return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  };
  const worker = other.db.work(trial, waitForStop, { concurrency: CONCURRENCY });
  if (!(await comesWithin(caller, TAKEN_MS, () => begun >= CONCURRENCY)))
    flag(`${begun} jobs have begun in ${TAKEN_MS} ms, after a worker had lost their offers`);
  await caller.sleep(1500);
  const { running } = await space.jobs(trial).count(AT_REST);
  if (running > CONCURRENCY) flag(`a worker for ${CONCURRENCY} jobs has taken ${running}`);

  await worker.stop(0);
  await other.db.close();
  const attempts = await Array.fromAsync(space.jobs(trial).list('waiting', AT_REST), (job) => job.attempts);
  if (`${attempts}` !== `${Array(JOBS).fill(0)}`) flag(`a stopped worker has left jobs with the attempts ${attempts}`);
  await space.drop(AT_REST);
}

/** A worker freezes when it has found no receipt. It wakes when the next attempt has paid, and still has its lease. */
async function checkStaleAttempt(context: SpaceContext, caller: Caller, name: string): Promise<void> {
  const { world } = context.cluster;
  const [space, trial] = [caller.db.space(name), queue(name, undefined, { backoffMs: 0 })];
  const [stale, next] = ['stale', 'next'].map((kind) => context.newProgram(`${kind}-worker-of-${name}`));
  const [frozen, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()];
  const options = { concurrency: 1, leaseMs: 1000, onError: () => {} };
  const runStale = async (job: Job): Promise<void> => {
    const pay = async (tx: Transaction): Promise<void> => {
      world.pause(stale.name);
      frozen.resolve();
      await stale.sleep(1);
      tx.add('paid', 1);
    };
    await job.once(job.space, pay, AT_REST);
    await job.finish((tx) => tx.set('finished', ''), AT_REST);
  };
  const runNext = async (job: Job): Promise<void> => {
    await job.once(job.space, (tx) => tx.add('paid', 1), AT_REST);
    world.resume(stale.name);
    await ended.promise;
  };
  const onFailed = ({ code }: MemDbError): void => ended.resolve(code);
  stale.db.work(trial, (job) => runStale(job).then(() => ended.resolve('success'), onFailed), options);
  await space.enqueue(trial, 0, AT_REST);
  await frozen.promise;
  next.db.work(trial, runNext, options);
  const [outcome, paid] = [await ended.promise, await space.get('paid', AT_REST)];
  if (outcome !== 'lease-lost') context.broken.add(`an attempt without its lease has ended with ${outcome}`, name);
  if (paid !== '1') context.broken.add(`two attempts of a job have paid ${paid} times`, name);
  for (const program of [stale, next]) program.kill();
  await space.drop(AT_REST);
}
