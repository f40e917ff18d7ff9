import { spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { repository } from '../e2e/memdb-process.js';
import { hold, within } from './events.js';
import type { RealCluster } from './real-cluster.js';

/** The time that a client has to write again. Some wait for tens of seconds by default. */
const RECOVERY_MS = 120_000;
const PYTHON = '/usr/bin/python3';

/**
 * Programs that increment a key of their own through Sentinel, 50 times a second, and print each reply or error. Their
 * arguments are the sentinels, the password, and a socket timeout in milliseconds, where 0 keeps the client's defaults.
 */
const JS_PROLOGUE = `
const [addresses, password, timeout] = process.argv.slice(1);
const sentinels = addresses.split(',').map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));
const ms = Number(timeout);
const count = async (redis, key) => {
  for (;;) {
    console.log(await redis.incr(key).catch((error) => 'error ' + error.message));
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
};`;
const IOREDIS = `${JS_PROLOGUE}
const { Redis } = require('ioredis');
const timeouts = ms && { socketTimeout: ms, connectTimeout: ms, sentinelCommandTimeout: ms };
count(new Redis({ name: 'memdb', sentinels, password, sentinelPassword: password, ...timeouts }).on('error', () => {}), 'ioredis');`;
const NODE_REDIS = `${JS_PROLOGUE}
const options = { password, ...(ms && { pingInterval: ms / 2, socket: { socketTimeout: ms, connectTimeout: ms } }) };
require('redis')
  .createSentinel({ name: 'memdb', sentinelRootNodes: sentinels, nodeClientOptions: options, sentinelClientOptions: options })
  .on('error', () => {})
  .connect()
  .then((redis) => count(redis, 'node-redis'));`;
const REDIS_PY = `
import sys, time, redis
addresses, password, ms = sys.argv[1:]
options = {'password': password, **({'socket_timeout': int(ms) / 1000} if int(ms) else {})}
sentinels = [(one.split(':')[0], int(one.split(':')[1])) for one in addresses.split(',')]
r = redis.Sentinel(sentinels, sentinel_kwargs=options, **options).master_for('memdb')
while True:
    try: print(r.incr('redis-py'), flush=True)
    except redis.RedisError as error: print('error', error, flush=True)
    time.sleep(0.02)`;

/** One such program, and what it has printed since the last `reset`. */
export class SentinelWriter {
  readonly name: string;
  readonly counts: number[] = [];
  readonly errors: string[] = [];
  longestGapMs = 0;
  #lastReplyMs = 0;

  constructor(t: ExecutionContext, name: string, [program, ...words]: readonly string[]) {
    this.name = name;
    const child = spawn(program, words, { cwd: repository, stdio: ['ignore', 'pipe', 'ignore'] });
    t.teardown(() => void child.kill('SIGKILL'));
    createInterface(child.stdout).on('line', (line) => {
      if (!/^\d+$/.test(line)) {
        this.errors.push(line);
        return;
      }
      this.counts.push(Number(line));
      this.longestGapMs = Math.max(this.longestGapMs, performance.now() - this.#lastReplyMs);
      this.#lastReplyMs = performance.now();
    });
  }

  reset(): void {
    this.counts.length = 0;
    this.errors.length = 0;
    this.longestGapMs = 0;
  }
}

/** Starts each client, also those of `SENTINEL_WRITERS` (`{"name": ["program", …]}`), and waits until all write. */
export async function startWriters(
  t: ExecutionContext,
  cluster: RealCluster,
  timeoutMs = 0,
): Promise<SentinelWriter[]> {
  const hasPython = spawnSync(PYTHON, ['-c', 'import redis']).status === 0;
  if (!hasPython) t.log('skipped: python3-redis is not installed');
  const programs: Record<string, readonly string[]> = {
    ioredis: [process.execPath, '-e', IOREDIS],
    'node-redis': [process.execPath, '-e', NODE_REDIS],
    ...(hasPython && { 'redis-py': [PYTHON, '-c', REDIS_PY] }),
    ...JSON.parse(process.env.SENTINEL_WRITERS ?? '{}'),
  };
  const words = [cluster.sentinelAddresses.join(','), new URL(cluster.redisUrl(0)).password, `${timeoutMs}`];
  const writers = Object.entries(programs).map(
    ([name, program]) => new SentinelWriter(t, name, [...program, ...words]),
  );
  await untilAllWrite(writers);
  for (const writer of writers) writer.reset();
  return writers;
}

export async function untilAllWrite(writers: readonly SentinelWriter[]): Promise<void> {
  const goals = writers.map(({ counts }) => counts.length + 25);
  const stuck = (): SentinelWriter[] => writers.filter(({ counts }, at) => counts.length < goals[at]);
  const what = (): string => `writes of ${stuck().map(({ name, errors }) => `${name} (${errors.at(-1)})`)}`;
  await within(RECOVERY_MS, () => stuck().length === 0, what);
}

/** Logs how each client has fared, and asserts that no acknowledged increment was lost. */
export function reportWriters(t: ExecutionContext, writers: readonly SentinelWriter[]): void {
  for (const { name, longestGapMs, errors, counts } of writers) {
    t.log(`${name}: ${(longestGapMs / 1000).toFixed(1)} s without a write, ${errors.length} errors ${errors[0] ?? ''}`);
    t.true(
      counts.every((count, at) => at === 0 || count > counts[at - 1]),
      name,
    );
  }
}

/** The index of the node that the sentinel of node `at` names for this machine's clients; -1 for none. */
export async function namedNode(cluster: RealCluster, at: number): Promise<number> {
  const { password } = new URL(cluster.redisUrl(0));
  const sentinel = new Redis(`redis://${cluster.sentinelAddresses[at]}`, { password, enableReadyCheck: false });
  const address = (await sentinel.call('SENTINEL', 'get-master-addr-by-name', 'memdb').catch((error: Error) => {
    if (!error.message.startsWith('IDONTKNOW')) throw error;
  })) as string[] | undefined;
  sentinel.disconnect();
  return cluster.nodes.findIndex((_, index) => new URL(cluster.redisUrl(index)).host === address?.join(':'));
}

/** Resolves with the node that all three sentinels name, once each of them knows the other two. */
export async function agreedNode(cluster: RealCluster): Promise<number> {
  const { password } = new URL(cluster.redisUrl(0));
  for (const address of cluster.sentinelAddresses) {
    const sentinel = new Redis(`redis://${address}`, { password, enableReadyCheck: false });
    while (((await sentinel.call('SENTINEL', 'sentinels', 'memdb')) as unknown[]).length < 2) await hold(20);
    sentinel.disconnect();
  }
  return await namedNode(cluster, 0);
}
