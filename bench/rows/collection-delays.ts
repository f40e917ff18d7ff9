import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@memdb/client';
import type { Redis } from 'ioredis';
import { untilReady } from '../children.js';
import type { Context } from '../context.js';
import { startPipelines } from '../generators/generator-handle.js';
import { Histogram } from '../generators/histogram.js';
import { valueText } from '../generators/key-space.js';
import { integer, write } from '../generators/load.js';
import { memdbMetric, withMemdb } from '../peers/memdb.js';
import { redisClientOf } from '../peers/redis-client.js';
import { JOB, MILLION } from './collection-loads.js';
import { CLIENTS, fillWith } from './pipelines.js';
import { rowOfFigures } from './row.js';
import { TARGETS } from './targets.js';

const THREE_NODES = { durability: 'sync', nodes: 3, profileDirectory: undefined } as const;
const [WARM_SAMPLES, SAMPLES] = [1000, 2000];
const WARM_PUSHES = 10_000;
/** For a `BRPOP` to find its list empty, and begin to wait. */
const BLOCK_MS = 5;

/** How long a push takes to a waiting `BRPOP`, and a message to a subscriber, each at another node of an idle cluster. */
export async function latencyRows(context: Context): Promise<void> {
  await withMemdb(context.children, THREE_NODES, async (memdb) => {
    const [sender, worker, subscriber] = await Promise.all([0, 1, 2].map((node) => redisClientOf(memdb, node)));
    await subscriber.subscribe('news');
    const [set, pop, message] = [new Histogram(), new Histogram(), new Histogram()];
    const time = async (
      histogram: Histogram,
      send: () => Promise<unknown>,
      arrival?: Promise<unknown>,
    ): Promise<void> => {
      const startMs = performance.now();
      const sent = send();
      await (arrival ?? sent);
      histogram.record(performance.now() - startMs);
      await sent;
    };
    for (let sample = 0; sample < WARM_SAMPLES + SAMPLES; sample++) {
      if (sample === WARM_SAMPLES) for (const histogram of [set, pop, message]) histogram.clear();
      const popped = worker.brpop('queue', 0);
      await sleep(BLOCK_MS);
      await time(pop, () => sender.lpush('queue', valueText(0)), popped);
      await time(set, () => sender.set('plain', valueText(0)));
      await time(message, () => sender.publish('news', valueText(0)), once(subscriber, 'message'));
    }
    for (const redis of [sender, worker, subscriber]) redis.disconnect();
    for (const [title, histogram] of [
      ['push to a waiting BRPOP', pop],
      ['PUBLISH to a subscriber', message],
    ] as const) {
      const [ours, plain] = [histogram.percentiles().p99Ms, set.percentiles().p99Ms];
      context.rows.push(rowOfFigures(`${title}, p99`, 'milliseconds', 'SET', ours, plain, TARGETS.delivery));
    }
  });
}

/** The longest wait of a list's clients while its preferred replica returns, and pulls a million pushes that it missed. */
export async function returnRows(context: Context): Promise<void> {
  const { children } = context;
  await withMemdb(children, THREE_NODES, async (memdb) => {
    const db = await connect(memdb.url);
    const [{ node: preferred }] = (await db.explain('queue')).owners;
    const address = db.topology?.nodes.find(({ number }) => number === preferred)?.address;
    await db.close();
    const away = memdb.ports.findIndex((port) => address?.endsWith(`:${port}`));
    const others = [0, 1, 2].filter((node) => node !== away);
    process.kill(memdb.pids[away], 'SIGKILL');
    const generator = startPipelines(children, undefined, memdb.credentials);
    await generator.connect(
      others.map((node) => memdb.redisPorts[node]),
      CLIENTS,
    );
    const push = write(['LPUSH', 'queue', JOB], integer(1, MILLION));
    await fillWith({ generator, pids: [] }, WARM_PUSHES, push, 1);
    await fillWith({ generator, pids: [] }, MILLION - WARM_PUSHES, push, 16);
    await generator.stop();

    const pagesAt = (node: number): Promise<number> =>
      memdbMetric(memdb.httpPorts[node], 'memdb_collection_pages').catch(() => 0);
    const before = await longestWaitMs(
      await Promise.all(others.map((node) => redisClientOf(memdb, node))),
      sleep(2000),
    );
    const startMs = performance.now();
    const returned = memdb.launch(away);
    const caughtUp = untilReady(returned, async () => (await pagesAt(away)) >= 0.99 * (await pagesAt(others[0]))).then(
      () => performance.now(),
    );
    const during = await longestWaitMs(
      await Promise.all(others.map((node) => redisClientOf(memdb, node))),
      caughtUp.then(() => sleep(2000)),
    );
    context.notes.push(
      `the replica had the list again ${(((await caughtUp) - startMs) / 1000).toFixed(1)} s after its start`,
    );
    context.rows.push(
      rowOfFigures(
        'longest wait while a replica returns',
        'milliseconds',
        'before',
        during,
        before,
        TARGETS.returnPause,
      ),
    );
    await children.stop(returned);
  });
}

/** Pushes and pops on each connection until `end`, and closes it. */
async function longestWaitMs(clients: readonly Redis[], end: Promise<unknown>): Promise<number> {
  let [longest, hasEnded] = [0, false];
  const work = async (redis: Redis): Promise<void> => {
    for (let step = 0; !hasEnded; step++) {
      const startMs = performance.now();
      await (step % 2 === 0 ? redis.lpush('queue', valueText(0)) : redis.rpop('queue'));
      longest = Math.max(longest, performance.now() - startMs);
    }
    redis.disconnect();
  };
  const stop = (): void => {
    hasEnded = true;
  };
  await Promise.all([end.finally(stop), ...clients.map(work)]);
  return longest;
}
