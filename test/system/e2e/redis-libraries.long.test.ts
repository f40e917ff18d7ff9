import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import KeyvRedis from '@keyv/redis';
import test from 'ava';
import { RedisStore } from 'connect-redis';
import session from 'express-session';
import { Redis } from 'ioredis';
import { Keyv } from 'keyv';
import { RateLimiterRedis, type RateLimiterRes } from 'rate-limiter-flexible';
import { createClient } from 'redis';
import { startRedisNode } from './redis-node.js';

type Handler = (request: IncomingMessage, response: ServerResponse, next: () => void) => void;
interface Visitor {
  session: session.Session & { visits?: number };
}

test('connect-redis keeps the sessions of a web server', async (t) => {
  const node = await startRedisNode(t);
  const client = createClient({ url: node.redisUrl });
  client.on('error', () => {});
  await client.connect();
  t.teardown(() => client.destroy());
  const store = new RedisStore({ client });
  const withSession = session({ store, secret: 'of the test', resave: false, saveUninitialized: false });
  const server = createServer((request, response) => {
    (withSession as unknown as Handler)(request, response, () => {
      const { session: visit } = request as unknown as Visitor;
      if (request.url === '/leave') {
        visit.destroy((error) => response.end(String(error ?? 'gone')));
        return;
      }
      // An unchanged session is touched, which extends the TTL of its key.
      if (request.url === '/visit') visit.visits = (visit.visits ?? 0) + 1;
      response.end(String(visit.visits));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  const first = await fetch(`http://127.0.0.1:${port}/visit`);
  const cookie = first.headers.getSetCookie()[0]?.split(';')[0] ?? '';
  const ask = async (path: string): Promise<string> =>
    await (await fetch(`http://127.0.0.1:${port}${path}`, { headers: { cookie } })).text();
  t.is(await first.text(), '1');
  t.is(await ask('/visit'), '2');
  t.is(await ask('/look'), '2');
  t.is(await ask('/visit'), '3');
  const [id = ''] = (await store.ids()) as string[];
  t.true((await client.ttl(`sess:${id}`)) > 86_000);
  t.is(((await store.all()) as unknown[]).length, 1);
  t.is(await ask('/leave'), 'gone');
  t.is(await store.length(), 0);
});

test('keyv stores values with a TTL and in batches, and clears a namespace', async (t) => {
  const node = await startRedisNode(t);
  const keyv = new Keyv(new KeyvRedis(`${node.redisUrl}/16`), { namespace: 'cache' });
  const other = new Keyv(new KeyvRedis(`${node.redisUrl}/16`), { namespace: 'other' });
  t.teardown(async () => {
    await Promise.all([keyv.disconnect(), other.disconnect()]);
  });
  const errors: unknown[] = [];
  for (const each of [keyv, other]) each.on('error', (error) => errors.push(error));
  await keyv.set('user', { name: 'Ada' }, 60_000);
  t.deepEqual(await keyv.get('user'), { name: 'Ada' });
  t.true(await keyv.has('user'));
  await keyv.setMany([
    { key: 'a', value: 1 },
    { key: 'b', value: 2, ttl: 60_000 },
  ]);
  t.deepEqual(await keyv.get(['a', 'b', 'absent']), [1, 2, undefined]);
  t.true(await keyv.delete('a'));
  t.false(await keyv.delete('a'));
  await keyv.setMany([
    { key: 'c', value: 1 },
    { key: 'd', value: 2 },
  ]);
  t.deepEqual(await keyv.hasMany(['c', 'absent', 'd']), [true, false, true]);
  t.deepEqual(await keyv.delete(['c', 'absent']), [true, false]);
  t.deepEqual(await keyv.hasMany(['c', 'd']), [false, true]);
  await other.set('stays', 'x');
  await keyv.clear();
  t.deepEqual(await keyv.get(['user', 'b']), [undefined, undefined]);
  t.is(await other.get('stays'), 'x');
  t.deepEqual(errors, []);
});

test('rate-limiter-flexible enforces a quota that never resets', async (t) => {
  const node = await startRedisNode(t);
  const client = new Redis(node.redisUrl);
  t.teardown(() => client.disconnect());
  const limiter = new RateLimiterRedis({ storeClient: client, points: 3, duration: 0 });
  const all = await Promise.allSettled(Array.from({ length: 10 }, () => limiter.consume('user')));
  t.is(all.filter(({ status }) => status === 'fulfilled').length, 3);
  t.is((await limiter.get('user'))?.consumedPoints, 10);
  await limiter.block('user', 60);
  const refused = (await t.throwsAsync(limiter.consume('user'), { any: true })) as unknown as RateLimiterRes;
  t.true(refused.msBeforeNext > 50_000);
  t.true(await limiter.delete('user'));
});
