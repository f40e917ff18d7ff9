import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, queue } from '@memdb/client';
import { Queue, Worker } from 'bullmq';
import { Logger, run as runGraphile } from 'graphile-worker';
import { Redis } from 'ioredis';
import { type Context, type Part, partOfLoads } from '../context.js';
import { type Caller, inTurns, roundsOf } from '../generators/callers.js';
import { waitForDisks } from '../generators/wait-for-disks.js';
import { withCluster } from '../peers/cluster-client.js';
import { withPostgres } from '../peers/postgres.js';
import { startReplicatedValkey } from '../peers/valkey.js';
import { spread } from '../statistics.js';
import { startCpuMeter } from '../usage.js';
import { atLeast, atMost, rowOfFigures, rowOfRounds } from './row.js';

const TENANTS = 5000;
/** So many jobs are between their commit and their handler. */
const CALLERS = 192;
const CONCURRENCY = 96;
const DAY_MS = 86_400_000;
const ORDER = JSON.stringify({ item: 'tea', cents: 300 });

interface Mail {
  readonly number: number;
  readonly to: string;
}

export const jobs: Part = {
  ...partOfLoads('jobs that commit with a write: beside BullMQ and graphile-worker, their delay, turns, and at rest', {
    rate: measureRates,
    delay: measureDelay,
    turns: measureTurns,
    idle: measureIdle,
  }),
  takesOther: false,
};

/** Makes a call of a commit and its job, which ends when the job's handler is called. */
class Mails {
  readonly #waiting = new Map<number, () => void>();
  #made = 0;

  readonly handle = async (mail: unknown): Promise<void> => {
    this.#waiting.get((mail as Mail).number)?.();
    this.#waiting.delete((mail as Mail).number);
  };

  callOf(commit: (tenant: number, mail: Mail) => Promise<unknown>): Caller['call'] {
    return () => {
      const mail = { number: this.#made++, to: 'ada@example.com' };
      const handled = new Promise<void>((resolve) => this.#waiting.set(mail.number, resolve));
      return Promise.all([commit(randomInt(TENANTS), mail), handled]);
    };
  }
}

function jobsIn(db: Client, name: string, placeOf: (tenant: number) => [space: string, key: string]): Caller['call'] {
  const [mails, own] = [new Mails(), queue(name)];
  db.work(own, (job) => mails.handle(job.data), { concurrency: CONCURRENCY });
  return mails.callOf((tenant, mail) => {
    const [space, key] = placeOf(tenant);
    return db.space(space).transaction((tx) => {
      tx.set(key, ORDER);
      tx.enqueue(own, mail);
    });
  });
}

async function measureRates(context: Context): Promise<void> {
  await using cleanUp = new AsyncDisposableStack();
  const valkey = cleanUp.adopt(await startReplicatedValkey(context.children), (peer) => peer.stop());
  const connection = new Redis({ host: '127.0.0.1', port: valkey.ports[0], maxRetriesPerRequest: null });
  cleanUp.defer(() => connection.disconnect());
  waitForDisks(connection);
  const mails = new Mails();
  const bull = new Queue('mails', { connection, defaultJobOptions: { removeOnComplete: true } });
  const worker = new Worker('mails', (job) => mails.handle(job.data), { connection, concurrency: CONCURRENCY });
  cleanUp.defer(() => worker.close());
  // The write and the job share one wait for the disks, though they are no transaction.
  const ofBull = mails.callOf((tenant, mail) =>
    Promise.all([connection.set(`order:${tenant}`, ORDER), bull.add('mail', mail)]),
  );

  await withPostgres(context.children, 32, async ({ pool, pids: pidsOfPostgres }) => {
    await pool.query('CREATE TABLE orders (tenant int PRIMARY KEY, value text)');
    const graphile = await runGraphile({
      pgPool: pool.on('error', console.error).on('connect', (client) => client.on('error', console.error)),
      taskList: { mail: mails.handle },
      logger: new Logger(() => () => {}),
      noHandleSignals: true,
      concurrency: CONCURRENCY,
      preset: { worker: { localQueue: { size: 2 * CONCURRENCY }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } },
    });
    const text = `WITH written AS (INSERT INTO orders VALUES ($1, $2) ON CONFLICT (tenant) DO UPDATE SET value = $2)
      SELECT FROM graphile_worker.add_job('mail', $3::json)`;
    const ofGraphile: Caller = {
      get pids() {
        return pidsOfPostgres();
      },
      call: mails.callOf((tenant, mail) => pool.query({ name: 'order', text, values: [tenant, ORDER, mail] })),
    };
    const [many, one, bullmq, postgres] = await withCluster(context, 'jobs', (db, { pids }) => {
      const sides = [
        { pids, call: jobsIn(db, 'many', (tenant) => [`tenant:${tenant}`, 'order']) },
        { pids, call: jobsIn(db, 'one', (tenant) => ['shop', `order:${tenant}`]) },
        { pids: valkey.pids, call: ofBull },
        ofGraphile,
      ];
      return roundsOf(context, sides, CALLERS);
    }).finally(() => graphile.stop());
    const title = `jobs in ${TENANTS.toLocaleString('en')} spaces`;
    context.rows.push(
      rowOfRounds(title, 'BullMQ', { memdb: many, peer: bullmq }, atLeast(1.5)),
      rowOfRounds('jobs in one space', 'BullMQ', { memdb: one, peer: bullmq }, atLeast(2)),
      rowOfRounds(`${title} / graphile-worker`, 'graphile-worker', { memdb: many, peer: postgres }, atLeast(5)),
    );
  });
}

function measureDelay(context: Context): Promise<void> {
  return withCluster(context, 'jobs-delay', async (db) => {
    const mails = queue('mails');
    let handled = Promise.withResolvers<number>();
    db.work(mails, () => handled.resolve(performance.now()));
    const [commitsMs, delaysMs]: number[][] = [[], []];
    for (let at = 0; at < 3000; at++) {
      handled = Promise.withResolvers();
      const beganMs = performance.now();
      await db.space(`tenant:${at % 100}`).enqueue(mails, at);
      const committedMs = performance.now();
      commitsMs.push(committedMs - beganMs);
      delaysMs.push((await handled.promise) - committedMs);
      // The end of this job is not to delay the next.
      await sleep(3);
    }
    const [delay, commit] = [delaysMs, commitsMs].map((all) => spread(all.slice(1000)).median);
    context.rows.push(
      rowOfFigures('from a commit to its handler, p50', 'milliseconds', 'a commit', delay, commit, atMost(1)),
    );
  });
}

/** Counts the jobs of a busy tenant that begin between the commit of a quiet tenant's job and its handler. */
function measureTurns(context: Context): Promise<void> {
  const [backlog, concurrency] = [context.options.keys ?? 100_000, 32];
  return withCluster(context, 'jobs-turns', async (db) => {
    const mails = queue('mails');
    const enqueueMany = () =>
      db.space('busy').transaction((tx) => {
        for (let at = 0; at < 500; at++) tx.enqueue(mails, 'busy');
      });
    await inTurns(backlog / 500, enqueueMany, 4);
    let [begun, handled] = [0, Promise.withResolvers<number>()];
    db.work(mails, ({ data }) => (data === 'busy' ? begun++ : handled.resolve(begun)), { concurrency });
    const passed: number[] = [];
    while (passed.length < 200 && begun < backlog) {
      handled = Promise.withResolvers();
      await db.space(`quiet:${passed.length}`).enqueue(mails, 'quiet');
      const before = begun;
      passed.push(Math.max(0, (await handled.promise) - before));
    }
    context.notes.push(
      `of ${backlog.toLocaleString('en')} jobs of one tenant, ${spread(passed).median} passed a quiet tenant's job in the median of ${passed.length}, and at most ${Math.max(...passed)}, with a concurrency of ${concurrency}`,
    );
  });
}

/** Beside it rests a cluster that has a key in each space instead. */
function measureIdle(context: Context): Promise<void> {
  const { keys: count = 1_000_000, warmSeconds = 10 } = context.options;
  const mails = queue('mails');
  return withCluster(context, 'jobs-idle', (db, withJobs) =>
    withCluster(context, 'jobs-idle-keys', async (other, withKeys) => {
      await inTurns(count, (tenant) => other.space(`tenant:${tenant}`).set('order', ORDER));
      await inTurns(count, (tenant) => db.space(`tenant:${tenant}`).enqueue(mails, ORDER, { delayMs: DAY_MS }));
      db.work(mails, () => {});
      await sleep(2000 * warmSeconds);
      const meters = [withJobs, withKeys].map(({ pids }) => startCpuMeter(pids));
      await sleep(1000 * warmSeconds);
      const [ours, theirs] = meters.map((meter) => meter().serverCpuNs / 1e6 / warmSeconds);
      const title = `${count.toLocaleString('en')} spaces with a job for tomorrow: CPU time in a second`;
      context.rows.push(rowOfFigures(title, 'milliseconds', 'with a key instead', ours, theirs, atMost(1.2)));
    }),
  );
}
