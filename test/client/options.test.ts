import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { connect, MemDbError } from '@memdb/client';
import test from 'ava';
import { FakeWorld } from '../harness/support/fake-world.js';

test('an unknown option is refused with a suggestion of the nearest name', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const refused = async (options: unknown, pattern: RegExp): Promise<void> => {
    const error = await t.throwsAsync(fake.settle(db.set('k', 'v', options as object)), { instanceOf: MemDbError });
    t.is(error?.code, 'bad-request');
    t.is(error?.outcome, 'not-applied');
    t.regex(error?.message ?? '', pattern);
  };
  await refused({ ttl: 1 }, /no option ttl; did you mean ttlMs\?/);
  await refused({ timeout: 1 }, /did you mean timeoutMs\?/);
  await refused({ priority: 1 }, /no option priority; known are .*ttlMs/);
  for (const options of [{ ex: 10 }, { EX: 10 }, { px: 10 }])
    await refused(options, /an expiry is ttlMs, in milliseconds/);
  await refused({ nx: true }, /no option nx; .* cas\(key, undefined, value\)/);
  await refused('EX', /options are an object/);
  for (const call of [
    () => db.get('k', { ttl: 1 } as object),
    () => db.quorumGet('k', { reply: 'all' } as object),
    () => db.cas('k', 'a', 'b', { ttl: 1 } as object),
    () => db.set('k', 'b', { consistency: 'serial', ttl: 1 } as object),
    () => db.counter('c').add(1n, { level: 'one' } as object),
    () => db.keys({ prefx: 'a' } as object).next(),
    () => db.setMany([['k', 'v']], { ttl: 1 } as object),
    () => db.explain('k', { timeout: 1 } as object),
  ]) {
    await t.throwsAsync(
      fake.settle<unknown>(Promise.resolve().then<unknown>(call)),
      { message: /there is no option/ },
      String(call),
    );
  }
  t.is(await fake.settle(db.get('k')), undefined);
});

test('limits and undefined options are accepted, so programs can share one object', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const shared = { timeoutMs: 1000, prefix: undefined, ttl: undefined } as object;
  await fake.settle(db.set('k', 'v', shared));
  t.is(await fake.settle(db.get('k', shared)), 'v');
});

test('an unknown connect option is refused with a suggestion', (t) => {
  const fake = new FakeWorld();
  t.throws(() => fake.create({ timeout: 1 } as object), {
    message: /there is no option timeout; did you mean timeoutMs\?/,
  });
});

test('an undefined option of connect leaves the setting of the URL in force', async (t) => {
  const server = createServer((socket) => socket.on('error', () => {}).end('this is no TLS')).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const url = `memdb://id:${'A'.repeat(43)}@127.0.0.1:${(server.address() as AddressInfo).port}/?tls=true`;
  await t.throwsAsync(connect(url, { tls: undefined, connectTimeoutMs: 60_000 } as object), { code: 'tls-failed' });
});

test('a signal ends the wait of connect', async (t) => {
  const stopper = new AbortController();
  const server = createServer((socket) => {
    socket.on('error', () => {}).resume();
    stopper.abort();
  }).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const url = `memdb://id:${'A'.repeat(43)}@127.0.0.1:${(server.address() as AddressInfo).port}/`;
  await t.throwsAsync(connect(url, { signal: stopper.signal, connectTimeoutMs: 60_000 }), { code: 'aborted' });
});
