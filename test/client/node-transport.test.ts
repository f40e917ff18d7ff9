import { type Client, connect, MemDbError } from '@memdb/client';
import test from 'ava';
import { FAKE_KEY } from '../harness/support/fake-server.js';
import { exercise, startServers, urlOf } from '../harness/support/fake-servers.js';

test('a client connected by URL runs thousands of operations and large values against three loopback nodes', async (t) => {
  const cluster = await startServers(t, 3);
  const db = await connect(urlOf(cluster), { timeoutMs: 20_000 });
  t.is(db.stats.connections, 3);
  await exercise(t, db);
  await db.close();
});

test('`await using` closes the client', async (t) => {
  const cluster = await startServers(t, 1);
  let kept: Client | undefined;
  {
    await using db = await connect(urlOf(cluster));
    kept = db;
    await db.set('a', '1');
  }
  const error = await t.throwsAsync(() => kept.get('a') as Promise<unknown>, { instanceOf: MemDbError });
  t.is(error.code, 'client-closed');
});

test('connecting to a closed port fails as unavailable and not-applied, with the address in the message', async (t) => {
  const key = { id: FAKE_KEY.id, secret: FAKE_KEY.secret };
  const error = await t.throwsAsync(() => connect({ seeds: ['127.0.0.1:1'], key, connectTimeoutMs: 3000 }), {
    instanceOf: MemDbError,
  });
  t.is(error.code, 'unavailable');
  t.is(error.outcome, 'not-applied');
  t.regex(error.message, /127\.0\.0\.1:1.*ECONNREFUSED/);
});

test('an address or a TLS option that Node.js refuses fails the connection at once', async (t) => {
  const url = urlOf(await startServers(t, 1));
  const patient = { connectTimeoutMs: 600_000 };
  for (const tls of [{ servername: 5 }, { minVersion: 'none' }, { checkServerIdentity: 5 }])
    await t.throwsAsync(connect(url, { ...patient, tls: tls as never }), { code: 'bad-request' });
  const seeds = [{ host: '127.0.0.1', port: 70_000 }];
  await t.throwsAsync(connect({ ...patient, seeds, key: FAKE_KEY }), { code: 'bad-request' });
});

test('an invalid URL or option is refused before anything is dialled', async (t) => {
  const cluster = await startServers(t, 1);
  const url = urlOf(cluster);
  const attempts: (() => Promise<unknown>)[] = [
    () => connect('redis://localhost'),
    () => connect(`${url}?consistency=most`),
    () => connect(url, { connectionsPerNode: 0 }),
    () => connect(url, { maxInFlight: 1.5 }),
    () => connect(undefined),
    () => connect(new URL('http://a') as never),
    () => connect({ seeds: [10_000 as never], key: FAKE_KEY }),
    () => connect({ seeds: ['a:1'] } as never),
    () => connect(url, { role: 'root' as never }),
    () => connect({ seeds: [], key: FAKE_KEY }),
    () => connect({ seeds: ['a:1'], key: { id: 'app', secret: new Uint8Array(31) } }),
  ];
  for (const attempt of attempts) {
    const error = await t.throwsAsync(attempt, { instanceOf: MemDbError });
    t.is(error.outcome, 'not-applied');
  }
  t.is(cluster.servers[0]?.connectionsTaken, 0);
});

test('connect options override the parameters of the URL', async (t) => {
  const cluster = await startServers(t, 1);
  await using db = await connect(`${urlOf(cluster)}?timeout=1234&consistency=all`, { consistency: 'one' });
  await db.set('a', '1');
  const request = cluster.requests[0];
  t.is(request?.level, 1);
  t.is(request?.deadlineMs, 1234);
});
