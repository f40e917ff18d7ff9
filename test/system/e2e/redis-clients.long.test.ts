import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { Redis as Valkey } from 'iovalkey';
import { createClient } from 'redis';
import { startRedisNode } from './redis-node.js';

/** Exercises ioredis or its fork iovalkey, with default options. */
async function useLikeIoredis(t: ExecutionContext, Client: typeof Redis): Promise<void> {
  const node = await startRedisNode(t);
  const redis = new Client(node.redisUrl);
  t.teardown(() => redis.disconnect());
  redis.on('error', () => {});

  t.is(await redis.set('kept', 'Adä'), 'OK');
  t.is(await redis.get('kept'), 'Adä');
  t.is(await redis.get('absent'), null);
  await redis.set(Buffer.from([0, 255]), Buffer.from([254, 13, 10]));
  t.deepEqual(await redis.getBuffer(Buffer.from([0, 255])), Buffer.from([254, 13, 10]));
  t.is(await redis.set('session', 'x', 'EX', 100, 'NX'), 'OK');
  t.is(await redis.set('session', 'y', 'EX', 100, 'NX'), null);
  t.is(await redis.expire('kept', 1000), 1);
  t.true((await redis.ttl('kept')) > 900);
  t.deepEqual(await Promise.all([redis.incr('n'), redis.incr('n'), redis.incrby('n', 5)]), [1, 2, 7]);
  t.is(await redis.del('session', 'absent'), 1);

  const pipelined = await redis.pipeline().set('p', '1').get('p').incr('q').get('p').exec();
  t.deepEqual(
    pipelined?.map(([error, reply]) => error ?? reply),
    ['OK', '1', 1, '1'],
  );
  const together = await redis.multi().incr('hits').expire('hits', 60).get('hits').exec();
  t.deepEqual(
    together?.map(([error, reply]) => error ?? reply),
    [1, 1, '1'],
  );

  await redis.mset(Object.fromEntries(Array.from({ length: 200 }, (_, index) => [`many:${index}`, `${index}`])));
  const found = new Set<string>();
  for await (const keys of redis.scanStream({ match: 'many:*', count: 50 })) for (const key of keys) found.add(key);
  t.is(found.size, 200);
  await t.throwsAsync(redis.call('json.get', 'j'), { message: /^ERR unknown command 'json.get'/ });

  await node.restart();
  t.is(await redis.get('kept'), 'Adä');
  t.is(await redis.incr('n'), 8);
}

test('the ioredis client runs common commands and survives a node restart', (t) => useLikeIoredis(t, Redis));
test('the iovalkey client runs common commands and survives a node restart', (t) =>
  useLikeIoredis(t, Valkey as unknown as typeof Redis));

test('the node-redis client runs common commands and survives a node restart', async (t) => {
  const node = await startRedisNode(t);
  const redis = createClient({ url: node.redisUrl });
  redis.on('error', () => {});
  await redis.connect();
  t.teardown(() => redis.destroy());

  t.is(await redis.set('kept', 'Adä'), 'OK');
  t.is(await redis.get('kept'), 'Adä');
  t.is(await redis.get('absent'), null);
  t.is(await redis.set('session', 'x', { expiration: { type: 'EX', value: 100 }, condition: 'NX' }), 'OK');
  t.is(await redis.expire('kept', 1000), 1);
  t.true((await redis.ttl('kept')) > 900);
  t.deepEqual(await Promise.all([redis.incr('n'), redis.incr('n'), redis.incrBy('n', 5)]), [1, 2, 7]);
  t.is(await redis.del(['session', 'absent']), 1);
  t.deepEqual(await redis.multi().incr('hits').expire('hits', 60).get('hits').exec(), [1, 1, '1']);
  t.deepEqual(await redis.multi().set('a', '1').set('b', '2').execAsPipeline(), ['OK', 'OK']);

  await redis.mSet(Array.from({ length: 200 }, (_, index) => [`many:${index}`, `${index}`] as [string, string]));
  const found = new Set<string>();
  for await (const keys of redis.scanIterator({ MATCH: 'many:*' })) for (const key of keys) found.add(key);
  t.is(found.size, 200);

  await node.restart();
  t.is(await redis.get('kept'), 'Adä');
  t.is(await redis.incr('n'), 8);
});

test('a Redis client that overloads a node gets backpressure, and no command is refused or skipped', async (t) => {
  const redis = new Redis((await startRedisNode(t)).redisUrl);
  t.teardown(() => redis.disconnect());
  const value = 'x'.repeat(20_000);
  const numbers = Array.from({ length: 1500 }, (_, at) => at);
  const replies = await Promise.allSettled([
    redis.mset(numbers.flatMap((at) => [`many:${at}`, value])),
    ...numbers.flatMap((at) => [redis.set('one', `${at}${value}`), redis.set(`brief:${at}`, value, 'EX', 600)]),
    ...numbers.map(() => redis.incr('count')),
  ]);
  t.deepEqual(replies.filter(({ status }) => status === 'rejected').slice(0, 1), []);
  t.deepEqual(await redis.mget('one', 'count', 'many:1499'), [`1499${value}`, '1500', value]);
});

test('the replies to a Redis pipeline may exceed the reply limit of a native connection', async (t) => {
  const redis = new Redis((await startRedisNode(t)).redisUrl);
  t.teardown(() => redis.disconnect());
  await redis.set('long', Buffer.alloc(1_000_000));
  const keys = Array.from({ length: 50 }, () => 'long');
  const [several, ...single] = await Promise.all([redis.mgetBuffer(keys), ...keys.map((key) => redis.getBuffer(key))]);
  t.deepEqual(new Set([...several, ...single].map((value) => value?.length)), new Set([1_000_000]));
});
