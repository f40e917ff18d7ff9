import test, { type ExecutionContext } from 'ava';
import { createClient } from 'redis';
import { type Connection, connectionsAt } from './support/connection.js';
import { PASSWORD } from './support/node-client.js';
import { sharedCluster } from './support/shared-cluster.js';

const nodes = sharedCluster();
const invalidation = (keys: readonly string[] | null): unknown => ['message', '__redis__:invalidate', keys];

/** A tracking connection, the target of its REDIRECT, and a writer, each at a node of its own. */
async function tracking(t: ExecutionContext, database: number, options = ''): Promise<Connection[]> {
  const [reader, target, writer] = await connectionsAt(t, nodes);
  const [id] = await target.pipeline('CLIENT ID', 'SUBSCRIBE __redis__:invalidate');
  await writer.ask(`SELECT ${database}`);
  t.deepEqual(await reader.pipeline(`CLIENT TRACKING ON REDIRECT ${id} ${options}`.trim(), `SELECT ${database}`), [
    '+OK',
    '+OK',
  ]);
  t.is(await reader.ask('CLIENT GETREDIR'), id);
  return [reader, target, writer];
}

for (const database of [1, 16]) {
  test(`database ${database}: OPTIN tracks one command or transaction, and OPTOUT spares it`, async (t) => {
    const [reader, target, writer] = await tracking(t, database, 'OPTIN');
    await reader.ask('CLIENT CACHING YES', 'MULTI', 'PTTL in', 'GET in', 'EXEC', 'GET out');
    for (const key of ['out', 'in']) await writer.ask(`SET ${key} 1`);
    t.deepEqual(await target.receive(1), [invalidation(['in'])]);
    const [other, its] = await tracking(t, database, 'OPTOUT');
    await other.ask('CLIENT CACHING NO', 'GET spared', 'CLIENT CACHING NO', 'GET', 'GET tracked');
    for (const key of ['spared', 'tracked']) await writer.ask(`SET ${key} 1`);
    t.deepEqual(await its.receive(1), [invalidation(['tracked'])]);
  });

  test(`database ${database}: BCAST names the keys with its prefixes`, async (t) => {
    const [reader, target, writer] = await tracking(t, database, 'BCAST PREFIX user:');
    t.regex(`${await reader.ask('CLIENT TRACKING ON BCAST PREFIX us')}`, /^-ERR Prefix 'us' overlaps/);
    t.regex(`${await reader.ask('CLIENT INFO')}`, / flags=tB /);
    for (const key of ['other', 'user:1']) await writer.ask(`HSET ${key} f 1`);
    t.deepEqual(await target.receive(1), [invalidation(['user:1'])]);
  });

  test(`database ${database}: the cache of node-redis follows writes and expiry`, async (t) => {
    const url = `redis://:${PASSWORD}@127.0.0.1:${nodes[0].redisPort}/${database}`;
    const client = await createClient({ url, RESP: 3, clientSideCache: { ttl: 0, maxEntries: 0 } }).connect();
    t.teardown(() => client.destroy());
    const [, writer] = await connectionsAt(t, nodes);
    const until = async (value: string | null): Promise<void> => {
      while ((await client.get('shared')) !== value) await client.ping();
    };
    t.deepEqual([await client.get('shared'), await client.get('shared')], [null, null]);
    t.is(client.clientSideCache?.stats().hitCount, 1);
    await client.set('shared', 'own');
    t.is(await client.get('shared'), 'own');
    await writer.ask(`SELECT ${database}`, 'SET shared other');
    await until('other');
    await writer.ask('PEXPIRE shared 50');
    await until(null);
  });
}

test('an atomic database tracks what a script reads, skips own writes with NOLOOP, and tells of a flush', async (t) => {
  const [reader, target, writer] = await tracking(t, 17, 'NOLOOP');
  await reader.ask(['EVAL', "redis.call('get', 'read') redis.call('get', 'own')", '1', 'declared']);
  t.deepEqual(await reader.ask('WATCH own', 'MULTI', 'SET own 1', 'EXEC'), ['+OK']);
  await writer.ask('MSET declared 1 read 1', 'FLUSHDB');
  t.deepEqual(await target.receive(2), [invalidation(['read']), invalidation(null)]);
});

test('a blocked connection gets its invalidations, and is closed when they cannot arrive', async (t) => {
  const [reader, target, writer] = await tracking(t, 18);
  await reader.ask('MGET first second');
  const ended = t.throwsAsync(reader.ask('BLPOP nothing 0'), { message: /closed/ });
  await writer.askUntil('CLIENT LIST', /flags=bt/);
  await writer.ask('SET first 1');
  t.deepEqual(await target.receive(1), [invalidation(['first'])]);
  await target.ask('QUIT');
  await target.raw.closed;
  await writer.ask('SET second 1');
  await ended;
});

test('a pattern for all databases hears the expiry of keys and fields in an atomic one', async (t) => {
  const [subscriber, writer] = await connectionsAt(t, nodes);
  await subscriber.ask('PSUBSCRIBE __keyevent@*__:*expired');
  await writer.ask('SELECT 200', 'HSET hash stays 1 goes 1', 'HPEXPIRE hash 1 FIELDS 1 goes', 'SET key 1 PX 20');
  const heard = (await subscriber.receive(2)) as string[][];
  t.deepEqual(
    heard.map((message) => message.slice(2).join(' ')),
    ['__keyevent@200__:hexpired hash', '__keyevent@200__:expired key'],
  );
});
