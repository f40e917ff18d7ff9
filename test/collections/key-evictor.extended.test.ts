import test, { type ExecutionContext } from 'ava';
import { TcpTransport } from '../../src/platform/network/tcp-transport.js';
import { Rand48 } from '../../src/redis/lua/rand48.js';
import { RealNode } from '../harness/support/real-node.js';
import { Connection, connectionAt } from '../redis/support/connection.js';
import { PASSWORD } from '../redis/support/node-client.js';
import { RawRedis } from '../redis/support/raw-redis.js';
import { startRedisOnSocket, whyNoRedis } from '../system/e2e/redis-process.js';

const MiB = 1024 * 1024;
const [KEYS, REQUESTS, PIPELINE, EXPONENT] = [50_000, 80_000, 200, 0.99];
const VALUE = 'v'.repeat(1000);
const MEMORY_BYTES = 12 * MiB;

/** The same keys in each run, by Zipf's law. */
function zipfianKeys(): string[] {
  let total = 0;
  const sums = Array.from({ length: KEYS }, (_, rank) => {
    total += (rank + 1) ** -EXPONENT;
    return total;
  });
  const random = new Rand48();
  random.setState(1);
  return Array.from({ length: REQUESTS }, () => {
    const wanted = random.nextFraction() * total;
    let rank = 0;
    for (let step = 2 ** 17; step >= 1; step /= 2) if (sums[rank + step - 1] < wanted) rank += step;
    return `key:${(rank * 7919) % KEYS}`;
  });
}

/** Reads each key, and sets it after a miss. Returns the percentage of hits in the second half. */
async function hitRate(t: ExecutionContext, client: Connection, keys: readonly string[]): Promise<number> {
  let hits = 0;
  const replies = new Set<unknown>();
  for (let at = 0; at < keys.length; at += PIPELINE) {
    const some = keys.slice(at, at + PIPELINE);
    const lengths = await client.pipeline(...some.map((key) => ['STRLEN', key]));
    const missed = some.filter((_, index) => lengths[index] === 0);
    for (const reply of await client.pipeline(...missed.map((key) => ['SET', key, VALUE]))) replies.add(reply);
    if (at >= keys.length / 2) hits += some.length - missed.length;
  }
  t.deepEqual([...replies], ['+OK']);
  return (200 * hits) / keys.length;
}

test('under a Zipfian load an atomic database hits within five points of a Redis with as many keys', async (t) => {
  const why = whyNoRedis();
  if (why !== undefined) {
    t.log(`skipped: ${why}`);
    return void t.pass();
  }
  const storage = { memoryBytesMax: MEMORY_BYTES, segmentBytes: 2 * MiB };
  const node = await RealNode.start({ requestTimeoutMs: 60_000 }, new TcpTransport(), { storage });
  t.teardown(() => node.stop());
  node.node.reconfigurer?.submit({ kind: 'set', name: 'database.16.eviction', value: 'allkeys-lru' }, false);
  const memdb = await connectionAt(t, node);
  await memdb.ask('SELECT 16');
  await memdb.askUntil('INFO memory', /database_maxmemory/);
  const keys = zipfianKeys();
  const ours = await hitRate(t, memdb, keys);
  const size = Number(await memdb.ask('DBSIZE'));

  const redis = new Connection(await RawRedis.connect({ path: await startRedisOnSocket(t, PASSWORD) }));
  t.teardown(() => redis.raw.close());
  const fill = "for n = 1, ARGV[1] do redis.call('set', 'key:' .. n, ARGV[2]) end";
  const info = await redis.ask(['AUTH', PASSWORD], ['EVAL', fill, '0', `${size}`, VALUE], 'INFO memory');
  const bytes = /used_memory:(\d+)/.exec(`${info}`)?.[1];
  await redis.ask('FLUSHALL SYNC', `CONFIG SET maxmemory ${bytes} maxmemory-policy allkeys-lru`);
  const theirs = await hitRate(t, redis, keys);
  const theirSize = Number(await redis.ask('DBSIZE'));
  t.log(`MemDB: ${ours.toFixed(1)} % with ${size} keys; Redis: ${theirs.toFixed(1)} % with ${theirSize}`);
  t.true(Math.abs(size - theirSize) < size / 20 && size * VALUE.length > MEMORY_BYTES / 3);
  t.true(ours > theirs - 5);
});
