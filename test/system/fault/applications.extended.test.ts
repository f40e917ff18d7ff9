import { join } from 'node:path';
import { type Client, connect, keyOf } from '@memdb/client';
import type { ApplicationsReport } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { Shop } from '../../../examples/shop/shop.js';
import { startCluster } from '../../../src/cli/testing.js';
import { Program } from '../e2e/memdb-process.js';
import { deadlineMs, hold, within } from './events.js';

const OUTAGE_MS = 1000 * Number(process.env.OUTAGE_SECONDS ?? 60);
if (!(OUTAGE_MS > 0)) throw new Error(`OUTAGE_SECONDS is ${process.env.OUTAGE_SECONDS}`);
/** The limit grows with the outage, so that the rate of writes stays about the same. It is 16 MiB for ten minutes. */
const LIMIT_MIB = Math.max(4, Math.ceil(OUTAGE_MS / 37_500));
const SESSION = 'x'.repeat(4096);
const SESSIONS = (20 * LIMIT_MIB * 2 ** 20) / SESSION.length;
const ORDERS_MAX = Math.ceil(OUTAGE_MS / 100);
const JOBS_MAX = Math.ceil(OUTAGE_MS / 25);
/** The producer waits for the worker, so that a busy machine does not fill the limit with jobs. */
const BACKLOG_MAX = 200;
/** Enough that no two checkouts share a cart. */
const CUSTOMERS = 400;
const CENTS = 300;
const FLOOD = join(import.meta.dirname, 'flood-main.js');

/** Spreads `count` calls over the outage, `lanes` at a time. Returns how many it has made before `stop`. */
async function paced(
  count: number,
  lanes: number,
  call: (number: number) => Promise<unknown>,
  stop?: AbortSignal,
): Promise<number> {
  const startMs = performance.now();
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count && !stop?.aborted) {
      const number = next++;
      await hold(Math.max(0, startMs + ((number + 1) * OUTAGE_MS) / count - performance.now()));
      await call(number);
    }
  };
  await Promise.all(Array.from({ length: lanes }, lane));
  return next;
}

async function connected(t: ExecutionContext, url: string, role: 'client' | 'admin' = 'client'): Promise<Client> {
  const db = await connect(url, { timeoutMs: deadlineMs, connectTimeoutMs: deadlineMs, role });
  t.teardown(() => db.close());
  return db;
}

/** A queue with a worker. Neither repeats a command, so any refusal shows. */
function openQueue(t: ExecutionContext, redisUrl: string) {
  const connections = [0, 1].map(() => new Redis(redisUrl, { maxRetriesPerRequest: null }));
  const [done, errors] = [new Set<string | undefined>(), [] as string[]];
  const note = ({ message }: Error): void => void errors.push(message);
  const queue = new Queue('mail', { connection: connections[0], defaultJobOptions: { removeOnComplete: 100 } });
  const worker = new Worker('mail', async ({ id }) => void done.add(id), {
    connection: connections[1],
    concurrency: 8,
  });
  queue.on('error', note);
  worker.on('error', note);
  const close = async (): Promise<void> => {
    await worker.close(true);
    for (const connection of connections) connection.disconnect();
  };
  t.teardown(close);
  return { queue, done, errors, close };
}

test('a shop and BullMQ are refused nothing and lose nothing, with a node dead and a neighbour that floods', async (t) => {
  t.timeout(4 * OUTAGE_MS + 10 * deadlineMs);
  const cluster = await startCluster({ nodes: 3 });
  t.teardown(() => cluster.stop());
  const settings = { memory: `${LIMIT_MIB}MiB`, databases: 1 };
  const access = {
    shop: await cluster.createApp('shop', settings),
    jobs: await cluster.createApp('jobs', settings),
    flood: await cluster.createApp('flood', settings),
  };
  const [db, operator] = [await connected(t, access.shop.clientUrl), await connected(t, cluster.adminUrl, 'admin')];
  const shop = new Shop(db);
  await shop.restock('tea', ORDERS_MAX, CENTS);
  const { queue, done, errors, close } = openQueue(t, access.jobs.redisUrl);
  await queue.waitUntilReady();
  const flood = new Program(t, FLOOD, [access.flood.clientUrl, access.flood.redisUrl], cluster);

  await cluster.kill(2);
  const killedMs = performance.now();
  const orderKeys: string[] = [];
  const peaks: Record<string, number> = {};
  const order = async (number: number): Promise<void> => {
    const customer = `customer ${number % CUSTOMERS}`;
    await shop.addToCart(customer, 'tea');
    orderKeys.push(await shop.checkOut(customer));
    await shop.takeJob();
    await db.set(`receipt:${number}`, `${number}`);
  };
  const addJob = async (number: number): Promise<void> => {
    await within(
      deadlineMs,
      () => number - done.size < BACKLOG_MAX,
      () => `the worker, which has done ${done.size} jobs`,
    );
    await queue.add('mail', { text: 'x'.repeat(1024) }, { jobId: `job-${number}` });
  };
  const addSession = (number: number) => db.set(`session:${number}`, SESSION, { ttlMs: 1000 });
  const notePeaks = async (): Promise<void> => {
    const { usedBytes } = (await operator.admin.status()).applications as ApplicationsReport;
    for (const [name, bytes] of Object.entries(usedBytes))
      peaks[name] = Math.max(peaks[name] ?? 0, Math.round((100 * bytes) / (LIMIT_MIB * 2 ** 20)));
  };
  // A slow machine needs longer for the sessions, and gets fewer orders and jobs.
  const end = new AbortController();
  const [orders, jobs] = await Promise.all([
    paced(ORDERS_MAX, 4, order, end.signal),
    paced(JOBS_MAX, 16, addJob, end.signal),
    paced(SESSIONS, 128, addSession).finally(() => end.abort()),
    paced(Math.ceil(OUTAGE_MS / 30_000), 1, () => shop.report(), end.signal),
    paced(Math.ceil(OUTAGE_MS / 500), 1, notePeaks, end.signal),
  ]);
  await within(
    deadlineMs,
    () => done.size === jobs,
    () => `${jobs - done.size} more jobs`,
  );
  flood.signal('SIGTERM');
  const flooded = JSON.parse(`${(await flood.ended).stdout}`);
  t.log(`a node was dead for ${Math.round((performance.now() - killedMs) / 1000)} s; each limit is ${LIMIT_MIB} MiB`);
  t.log(`shop: ${SESSIONS} values expired, ${orderKeys.length} orders; ${JSON.stringify(db.stats)}`);
  t.log(`BullMQ: ${jobs} jobs added, ${done.size} done, ${errors.length} errors`);
  t.log(`neighbour: ${JSON.stringify(flooded)}`);
  t.log(`highest use, in percent of the limit: ${JSON.stringify(peaks)}`);
  t.deepEqual(errors, []);
  t.true(flooded.written > 0 && flooded.OOM > 0, 'the neighbour writes, and reaches its limit');
  t.true(peaks.shop < 100 && peaks.jobs < 100);
  await close();

  // The node that was dead is now part of every quorum.
  await cluster.start(2);
  await cluster.kill(3);
  t.is(new Set(orderKeys).size, orders);
  t.deepEqual(await shop.report(), { orders, cents: orders * CENTS });
  t.is(await db.atomic().get(keyOf('stock', 'tea')), `${ORDERS_MAX - orders}`);
  const receipts = await db.getMany(orderKeys.map((_, number) => `receipt:${number}`));
  t.is(receipts.filter(({ value }, number) => value === `${number}`).length, orders);
});
