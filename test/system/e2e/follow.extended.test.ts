import { execFile, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { Queue, Worker } from 'bullmq';
import { Cluster, Redis } from 'ioredis';
import { startDev } from './dev-process.js';
import { fillWithEveryType, LIBRARY, newestReaderOf } from './every-type.js';
import { freePorts } from './free-ports.js';
import { runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';
import {
  eventually,
  lacksRedis,
  managedUrl,
  SOURCE_WORDS,
  startFollower,
  startLink,
  stopFollower,
  untilInStep,
} from './moving.js';
import { type NodeWithCli, startNode } from './node-with-cli.js';
import { startRedis } from './redis-process.js';

const SCRIPT = `redis.call('hincrby', KEYS[1], ARGV[1], 1) redis.call('pexpire', KEYS[1], 600000)
  return redis.call('zincrby', KEYS[2], 0.5, ARGV[1])`;

/** Writes keys of all types until `stop`. Errors are ignored: those of a fail-over, and of what an older server lacks. */
function startLoad(current: () => Redis | Cluster): { rounds(more: number): Promise<void>; stop(): Promise<void> } {
  let [isRunning, rounds] = [true, 0];
  const running = (async () => {
    for (; isRunning; rounds++) {
      const [redis, tag, name] = [current(), `{${rounds % 7}}`, `${rounds % 50}`];
      await Promise.allSettled([
        redis.incr(`${tag}count`),
        redis
          .multi()
          .rpush(`${tag}waiting`, rounds, 'second')
          .lmove(`${tag}waiting`, `${tag}active`, 'LEFT', 'RIGHT')
          .exec(),
        redis.ltrim(`${tag}active`, -100, -1),
        redis.set(`session:${name}`, rounds, 'PX', rounds % 2 === 0 ? 300 : 600_000),
        redis.pexpire(`session:${(rounds * 7) % 50}`, 600_000),
        redis.eval(SCRIPT, 2, `${tag}hash`, `${tag}zset`, name),
        rounds % 3 === 0 ? redis.spop(`${tag}set`) : redis.sadd(`${tag}set`, name),
        redis.xadd(`${tag}events`, 'MAXLEN', '~', 150, '*', 'round', rounds),
        redis.xgroup('CREATE', `${tag}events`, 'readers', 0),
        redis.xreadgroup('GROUP', 'readers', name, 'COUNT', 2, 'STREAMS', `${tag}events`, '>'),
        redis
          .xautoclaim(`${tag}events`, 'readers', 'thief', 100, 0, 'COUNT', 2, 'JUSTID')
          .then(([, ids]) => redis.xack(`${tag}events`, 'readers', (ids as string[])[1] ?? '0')),
        redis.call('hsetex', `${tag}tokens`, 'PX', rounds % 3 === 0 ? 300 : 600_000, 'FIELDS', 1, name, rounds),
        redis.call('hpexpire', `${tag}hash`, 600_000, 'FIELDS', 1, name),
        redis.del(`session:${(rounds * 3) % 50}`),
      ]);
      await pause(10);
    }
  })();
  return {
    rounds: async (more) => {
      for (const until = rounds + more; rounds < until;) await pause(20);
    },
    stop: () => {
      isRunning = false;
      return running;
    },
  };
}

async function assertEqual(
  t: ExecutionContext,
  { run }: Pick<NodeWithCli, 'run'>,
  url: string,
  ...words: string[]
): Promise<void> {
  const { code, stdout, stderr } = await run(['compare', '--with', url, '--timeout', '60s', ...words]);
  t.regex(stdout, /^[1-9]\d+ keys of the source compared: no difference\n$/, stderr);
  t.is(code, 0);
}

test.serial(
  'a busy Redis with a job queue moves to MemDB while a node dies and the link is cut, and moves back',
  async (t) => {
    if (lacksRedis(t)) return;
    t.timeout(600_000);
    const [port, directory] = [await freePorts(t, 2), temporaryDirectory(t)];
    const [redis, dev, link] = await Promise.all([
      startRedis(t, port, SOURCE_WORDS),
      startDev(t, directory),
      startLink(t, port),
    ]);
    const { clientUrl, nodes } = dev.cluster();
    const raw = (words: readonly string[]) => runMemDb(t, words, { directory, environment: { MEMDB_URL: clientUrl } });
    const run: NodeWithCli['run'] = async (words) => {
      const ended = await raw(words);
      return { ...ended, stdout: `${ended.stdout}` };
    };
    await fillWithEveryType(redis);
    await redis.call('debug', 'populate', 10_000, 'cache', 200);

    const [added, done] = [new Set<number>(), new Map<number, number>()];
    const workerAt = (connection: Redis, delayMs: number): Worker => {
      const work = async ({ data }: { data: number }): Promise<void> => {
        await pause(delayMs);
        done.set(data, (done.get(data) ?? 0) + 1);
      };
      t.teardown(() => connection.disconnect());
      return new Worker('mail', work, { connection }).on('error', () => {});
    };
    const queue = new Queue('mail', { connection: redis });
    const first = workerAt(redis.duplicate(), 150);
    const producing = setInterval(() => {
      const data = added.size;
      added.add(data);
      void queue.add('send', data, { delay: data % 5 === 0 ? 1000 : 0, removeOnComplete: data % 2 === 0 });
    }, 60);
    t.teardown(() => clearInterval(producing));
    const load = startLoad(() => redis);

    const follower = startFollower(t, clientUrl, link.url, ['--atomic']);
    await untilInStep(follower);
    await load.rounds(100);
    process.kill(nodes[0].pid ?? Number.NaN, 'SIGKILL');
    await load.rounds(100);
    await redis.call('function', 'load', 'replace', LIBRARY.replace('return 1', 'return 2 --[[ä]]'));
    link.cut();
    await load.rounds(100);
    link.mend();
    await follower.printed(/goes on where the link broke/);
    await untilInStep(follower);

    clearInterval(producing);
    await Promise.all([load.stop(), first.close(), queue.getWaitingCount()]);
    const stoppedMs = performance.now();
    const ended = await stopFollower(follower);
    t.log(`the writers stood still for ${Math.round(performance.now() - stoppedMs)} ms; ${ended.stdout.trim()}`);
    t.is(ended.code, 0, ended.stderr);
    await assertEqual(t, { run }, link.url, '--atomic');

    t.true(done.size > 0 && done.size < added.size, `${done.size} of ${added.size} jobs were done before the move`);
    const url = new URL(dev.cluster().redisUrl ?? '');
    url.port = `${dev.port + 201}`;
    url.pathname = '/16';
    const second = workerAt(new Redis(url.href, { maxRetriesPerRequest: null }), 0);
    await eventually(async () => done.size === added.size);
    await second.close();
    t.deepEqual(
      [...done].filter(([, times]) => times !== 1),
      [],
    );

    const exported = await raw(['export', '--format', 'rdb', '--for', await newestReaderOf(redis)]);
    t.is(exported.code, 0, exported.stderr);
    writeFileSync(join(directory, 'dump.rdb'), exported.stdout);
    await startRedis(t, port + 1, ['--dir', directory]);
    await assertEqual(t, { run }, `redis://127.0.0.1:${port + 1}`, '--atomic');
  },
);

test.serial(
  'a follower goes on after a fail-over of its source, copies anew after a lost backlog, and may be killed',
  async (t) => {
    if (lacksRedis(t)) return;
    t.timeout(300_000);
    const port = await freePorts(t, 2);
    const [primary, memdb, link] = await Promise.all([
      startRedis(t, port, SOURCE_WORDS),
      startNode(t),
      startLink(t, port),
    ]);
    const replica = await startRedis(t, port + 1, [...SOURCE_WORDS, '--replicaof', '127.0.0.1', `${port}`]);
    let redis = primary;
    let load = startLoad(() => redis);
    const killed = startFollower(t, memdb.node.url, link.url);
    await untilInStep(killed);
    await primary.set('lock', 'held', 'PX', 3000);
    await primary.set('deleted later', '1');
    await eventually(async () => (await memdb.run(['get', 'deleted later'])).code === 0);
    killed.signal('SIGKILL');
    await killed.ended;
    const leftMs = Number((await memdb.run(['redis', 'pttl', 'lock', '--timeout', '60s'])).stdout);
    t.true(leftMs > 3000 && leftMs <= 61_000, `a killed follower leaves a near expiry a minute away: ${leftMs}`);
    await primary.del('deleted later', 'lock');

    const follower = startFollower(t, memdb.node.url, link.url, ['--mirror', '--yes']);
    await untilInStep(follower);
    await primary.set('deleted unseen', '1');
    await eventually(async () => (await memdb.run(['get', 'deleted unseen'])).code === 0);
    await primary.config('SET', 'repl-backlog-size', '16kb');
    link.cut();
    await primary.del('deleted unseen');
    await primary.set('large', 'x'.repeat(1_000_000));
    await load.rounds(100);
    link.mend();
    await follower.printed(/cannot go on where the link broke, so all keys are copied anew/);
    await untilInStep(follower);

    await load.stop();
    await primary.wait(1, 0);
    primary.shutdown('NOSAVE').catch(() => {});
    await follower.printed(/cannot go on[\s\S]*no link to the source/);
    await replica.replicaof('NO', 'ONE');
    redis = replica;
    load = startLoad(() => redis);
    await follower.printed(new RegExp(`:${port + 1} goes on where the link broke`));
    await load.rounds(50);
    await load.stop();
    const { code, stderr } = await stopFollower(follower);
    t.is(code, 0, stderr);
    await assertEqual(t, memdb, `redis://127.0.0.1:${port + 1}`);
  },
);

test.serial(
  'a follower follows each primary of a Redis Cluster, through a fail-over and a move of slots',
  async (t) => {
    if (lacksRedis(t)) return;
    t.timeout(300_000);
    const port = await freePorts(t, 4);
    const ports = [0, 1, 2, 3].map((offset) => port + offset);
    const words = (own: number) => [...SOURCE_WORDS, '--cluster-enabled', 'yes', '--cluster-port', `${own + 100}`];
    const [memdb, ...servers] = await Promise.all([
      startNode(t),
      ...ports.map((own) => startRedis(t, own, words(own))),
    ]);
    const [firstId, secondId] = await Promise.all(servers.map((server) => server.cluster('MYID')));
    // The load goes on meanwhile, and the output of the servers and the follower is read.
    const administer = (...given: string[]): Promise<unknown> =>
      promisify(execFile)('redis-cli', ['--cluster', ...given, '--cluster-yes']);
    const [seed, ...others] = ports.map((own) => `127.0.0.1:${own}`);
    await administer('create', seed, others[0], others[1]);
    await administer('add-node', others[2], seed, '--cluster-slave', '--cluster-master-id', `${firstId}`);
    await eventually(async () => /master_link_status:up/.test(await servers[3].info()));
    const cluster = new Cluster([{ host: '127.0.0.1', port }]).on('error', () => {});
    t.teardown(() => cluster.disconnect());
    await eventually(
      async () => (await Promise.all(Array.from({ length: 500 }, (_, at) => cluster.set(`key:${at}`, at)))).length > 0,
    );
    const load = startLoad(() => cluster);
    const follower = startFollower(t, memdb.node.url, `redis://${seed}`);
    await untilInStep(follower);

    await servers[3].cluster('FAILOVER');
    await follower.printed(new RegExp(`:${ports[3]} (goes|cannot go) on where the link broke`));
    await load.rounds(50);
    await eventually(async () => spawnSync('redis-cli', ['--cluster', 'check', others[0]]).status === 0);
    const from = `${await servers[3].cluster('MYID')}`;
    await administer(
      'reshard',
      others[0],
      '--cluster-from',
      from,
      '--cluster-to',
      `${secondId}`,
      '--cluster-slots',
      '40',
    );
    await follower.printed(/moves slots/);
    await untilInStep(follower);
    await load.rounds(50);
    await load.stop();
    await untilInStep(follower);
    const { code, stderr } = await stopFollower(follower);
    t.is(code, 0, stderr);
    await assertEqual(t, memdb, `redis://${others[0]}`);
  },
);

const MOVED_KEYS = Number(process.env.MOVED_KEYS ?? 50_000);
const FILL = `for n = ARGV[1], ARGV[1] + 9999 do
  local key, text, kind = 'key:' .. n, string.rep('x', 90) .. n, n % 10
  if kind == 0 then redis.call('hset', key, 'name', text, 'visits', n)
  elseif kind == 1 then redis.call('rpush', key, text, n)
  elseif kind == 2 then redis.call('sadd', key, text, n)
  elseif kind == 3 then redis.call('zadd', key, n, text, 0.5, 'half')
  elseif kind == 4 then redis.call('xadd', key, '*', 'text', text)
  else redis.call('set', key, text) end
  if n % 3 == 0 then redis.call('expire', key, 86400) end
end`;

for (const way of ['with', 'without'])
  test.serial(`many keys of all types move under load ${way} PSYNC, while a node is killed`, async (t) => {
    if (lacksRedis(t)) return;
    t.timeout(3_000_000);
    const [port, directory] = [await freePorts(t, 1), temporaryDirectory(t)];
    const [redis, dev] = await Promise.all([
      startRedis(t, port, [...SOURCE_WORDS, '--notify-keyspace-events', 'EA']),
      startDev(t, directory),
    ]);
    const { clientUrl, nodes } = dev.cluster();
    for (let at = 0; at < MOVED_KEYS; at += 10_000) await redis.eval(FILL, 0, at);
    await fillWithEveryType(redis);
    const url = way === 'with' ? `redis://127.0.0.1:${port}` : await managedUrl(redis, `redis://127.0.0.1:${port}`);
    const load = startLoad(() => redis);
    const startMs = performance.now();
    const follower = startFollower(t, clientUrl, url, ['--atomic']);
    await follower.printed(/keys so far|in step/);
    process.kill(nodes[0].pid ?? Number.NaN, 'SIGKILL');
    await eventually(async () => follower.stderr.includes('in step'));
    const copiedMs = performance.now();
    await load.rounds(500);
    await untilInStep(follower);
    await load.stop();
    const stoppedMs = performance.now();
    const ended = await stopFollower(follower);
    t.log(
      `in step after ${Math.round((copiedMs - startMs) / 1000)} s; the writers stood still for ${Math.round(performance.now() - stoppedMs)} ms; ${ended.stdout.trim()}`,
    );
    t.is(ended.code, 0, ended.stderr);
    t.notRegex(ended.stderr, /so all keys are/);
    // Some writes of the load change nothing. Without PSYNC, they look like writes that the source did not announce.
    t.is(ended.stderr.includes('all keys once more'), way === 'without', ended.stderr);
    const compared = await startMemDb(t, ['compare', '--with', url, '--atomic', '--timeout', '60s'], {
      directory,
      environment: { MEMDB_URL: clientUrl },
    }).ended;
    t.regex(`${compared.stdout}`, /^\d+ keys of the source compared: no difference\n$/, compared.stderr);
  });
