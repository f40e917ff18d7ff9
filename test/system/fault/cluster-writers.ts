import { spawnSync } from 'node:child_process';
import type { ExecutionContext } from 'ava';
import { SentinelWriter, untilAllWrite } from './sentinel-writers.js';

/**
 * Clients of Redis Cluster that increment a key of their own, and print each reply or error. Their arguments are the
 * addresses and the password. They have the settings that docs/reference/redis-cluster.md gives.
 */

const PYTHON = process.env.REDIS_PYTHON ?? '/usr/bin/python3';

const JS_PROLOGUE = `
const [addresses, password] = process.argv.slice(1);
const nodes = addresses.split(',').map((one) => ({ host: one.split(':')[0], port: Number(one.split(':')[1]) }));
const ioredis = (socketTimeout) =>
  new (require('ioredis').Cluster)(nodes, { redisOptions: { password, socketTimeout, connectTimeout: 3000 }, retryDelayOnFailover: 500 })
    .on('error', () => {});
const count = async (next) => {
  for (;;) {
    console.log(await next().catch((error) => 'error ' + error.message));
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
};`;
const IOREDIS = `${JS_PROLOGUE}
const redis = ioredis(3000);
count(() => redis.incr('ioredis'));`;
const NODE_REDIS = `${JS_PROLOGUE}
require('redis')
  .createCluster({
    rootNodes: nodes.map((socket) => ({ socket })),
    defaults: { password, pingInterval: 1500, socket: { socketTimeout: 3000, connectTimeout: 3000, reconnectStrategy: 500 } },
  })
  .on('error', () => {})
  .connect()
  .then((redis) => count(() => redis.incr('node-redis')));`;
/** It prints the id of each job when a worker has completed it, and adds the next one only then. */
const BULLMQ = `${JS_PROLOGUE}
const { Queue, Worker } = require('bullmq');
const queue = new Queue('{mail}', { connection: ioredis(3000) }).on('error', () => {});
const done = new Set();
new Worker('{mail}', async ({ id }) => void done.add(id), { connection: ioredis(15000) }).on('error', () => {});
count(async () => {
  const { id } = await queue.add('send', {});
  while (!done.delete(id)) await new Promise((resolve) => setTimeout(resolve, 5));
  return id;
});`;
const REDIS_PY = `
import sys, time, redis.cluster
addresses, password = sys.argv[1:]
nodes = lambda: [redis.cluster.ClusterNode(one.split(':')[0], int(one.split(':')[1])) for one in addresses.split(',')]
r = None
while True:
    try:
        r = r or redis.cluster.RedisCluster(startup_nodes=nodes(), password=password, socket_timeout=3)
        print(r.incr('redis-py'), flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        print('error', error, flush=True)
        # Version 4.3 fails in each renewal of its map after a lost node, with "cannot pickle".
        if redis.VERSION < (4, 4): r = None
    time.sleep(0.02)`;
/** It knows one address, so a script tries each in turn. */
const CLI = `
export REDISCLI_AUTH=$2 VALKEYCLI_AUTH=$2
while :; do for one in $(echo $1 | tr , ' '); do
  while timeout 3 $0 -c -e -h \${one%:*} -p \${one#*:} incr cli 2>&1; do sleep 0.05; done
done; done`;

/** Starts each client, and waits until all write. */
export async function startClusterWriters(
  t: ExecutionContext,
  addresses: readonly string[],
  password: string,
): Promise<SentinelWriter[]> {
  const hasPython = spawnSync(PYTHON, ['-c', 'import redis.cluster']).status === 0;
  if (!hasPython) t.log('skipped: python3-redis is not installed');
  const cli = clusterCli(t);
  const programs: Record<string, readonly string[]> = {
    ioredis: [process.execPath, '-e', IOREDIS],
    'node-redis': [process.execPath, '-e', NODE_REDIS],
    BullMQ: [process.execPath, '-e', BULLMQ],
    ...(hasPython && { 'redis-py': [PYTHON, '-c', REDIS_PY] }),
    ...(cli !== undefined && { [cli]: ['sh', '-c', CLI, cli] }),
  };
  const writers = Object.entries(programs).map(
    ([name, program]) => new SentinelWriter(t, name, [...program, addresses.join(','), password]),
  );
  await untilAllWrite(writers);
  for (const writer of writers) writer.reset();
  return writers;
}

export function clusterCli(t: ExecutionContext): string | undefined {
  const cli = ['valkey-cli', 'redis-cli'].find((name) => spawnSync(name, ['--version']).status === 0);
  if (cli === undefined) t.log('skipped: neither valkey-cli nor redis-cli is installed');
  return cli;
}
