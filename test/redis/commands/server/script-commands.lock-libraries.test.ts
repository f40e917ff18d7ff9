import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { RateLimiterRedis, type RateLimiterRes } from 'rate-limiter-flexible';
import { startNode } from '../../support/node-client.js';
import { Redlock } from '../../support/redlock.js';

async function connectToNode(t: ExecutionContext): Promise<Redis> {
  const redis = new Redis(await startNode(t));
  t.teardown(() => redis.disconnect());
  return redis;
}

test('redlock acquires a lock exclusively, extends it and releases it', async (t) => {
  const redis = await connectToNode(t);
  const redlock = new Redlock([redis], { retryCount: 0 });
  const lock = await redlock.lock('door', 60_000);
  const refused = (await t.throwsAsync(redlock.lock('door', 60_000), { any: true })) as Error | undefined;
  t.regex(`${refused?.message}`, /attempts to lock/);
  const extended = await lock.extend(600_000);
  t.true((await redis.pttl('door')) > 60_000);
  await extended.unlock();
  t.is(await redis.exists('door'), 0);
  await t.throwsAsync(extended.unlock(), { any: true }, 'it was given back before');
  const all = await Promise.allSettled(Array.from({ length: 20 }, () => redlock.lock('gate', 600_000)));
  t.is(all.filter(({ status }) => status === 'fulfilled').length, 1);
});

test('rate-limiter-flexible enforces its limit per time window', async (t) => {
  const redis = await connectToNode(t);
  const limiter = new RateLimiterRedis({ storeClient: redis, points: 3, duration: 600 });
  const all = await Promise.allSettled(Array.from({ length: 100 }, () => limiter.consume('user')));
  t.deepEqual(
    all.flatMap(({ status }, index) => (status === 'fulfilled' ? [index] : [])),
    [0, 1, 2],
  );
  const refused = (await t.throwsAsync(limiter.consume('user'), { any: true })) as unknown as RateLimiterRes;
  t.is(refused.consumedPoints, 101);
  t.true(refused.msBeforeNext > 500_000 && refused.msBeforeNext <= 600_000);
});

test('a script is sent once, and then called by its SHA-1', async (t) => {
  const redis = await connectToNode(t);
  const source = "return redis.call('incrby', KEYS[1], ARGV[1])";
  const sha = `${await redis.script('LOAD', source)}`;
  t.is(await redis.evalsha(sha, 1, 'n', 2), 2);
  t.is(await redis.evalsha(sha.toUpperCase(), 1, 'n', 2), 4);
  t.deepEqual(await redis.script('EXISTS', sha, 'other'), [1, 0]);
  await redis.script('FLUSH');
  await t.throwsAsync(redis.evalsha(sha, 1, 'n', 2), { message: /^NOSCRIPT / });
  await t.throwsAsync(redis.script('LOAD', 'return +'), { message: /Error compiling script/ });
  await t.throwsAsync(redis.eval(source, 2, 'n', 'm', 1), { message: /^CROSSSLOT / });
  t.is(await redis.call('EVAL_RO', "return redis.call('get', KEYS[1])", 1, 'n'), '4');
  await t.throwsAsync(redis.call('EVAL_RO', source, 1, 'n', 1), { message: /read-only/ });
  t.is(await redis.get('n'), '4');
});
