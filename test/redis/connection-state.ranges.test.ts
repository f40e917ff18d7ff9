import { textBytes } from '@memdb/protocol';
import test from 'ava';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { RealNode } from '../harness/support/real-node.js';
import { type Kind, keyOf, keysOfAllKinds, nativeClientOf, redisClientOf } from '../harness/support/restricted-keys.js';
import { fromResp } from './support/entry-points.js';
import { RawRedis } from './support/raw-redis.js';
import { run, start } from './support/rights-matrix.js';

/** The key `ranged` has the databases 16 and 17. */

const OUT_OF_RANGE = '-ERR DB index is out of range';
const passwordOf = (kind: Kind): string => redisPassword(keyOf(kind).secret);
const heard = async (client: RawRedis, count = 1): Promise<unknown[]> => (await client.receive(count)).map(fromResp);

test('the password alone chooses the databases, also after RESET and beside a key named "default"', async (t) => {
  const keys = keysOfAllKinds();
  const all = keys.all.bind(keys);
  keys.all = (role) => [{ id: 'default', role, secret: new Uint8Array(32) }, ...all(role)];
  const node = await RealNode.start({ requestTimeoutMs: 60_000 }, undefined, { keys, partitions: 4 });
  t.teardown(() => node.stop());
  const [app, full] = [await RawRedis.connect({ port: node.redisPort }), await redisClientOf(t, node, 'full', 16)];
  t.teardown(() => app.close());
  await run(app, `auth ${passwordOf('ranged')}`, 'mset a 0 b 0', 'select 1', 'set a 1');
  t.deepEqual(await run(full, 'mget a b', 'select 17', 'get a'), [['0', '0'], '+OK', '1']);
  t.deepEqual(await run(app, 'select 2', 'select 16', 'select -1', 'get a', 'config get databases'), [
    ...[OUT_OF_RANGE, OUT_OF_RANGE, OUT_OF_RANGE],
    ...['1', ['databases', '2']],
  ]);
  t.deepEqual((await run(app, 'multi', 'select 1', 'get a', 'exec')).at(-1), ['+OK', '1']);
  t.is((await run(app, 'reset', `hello 2 auth default ${passwordOf('ranged')}`, 'get a')).at(-1), '0');
  t.regex(`${await run(app, `auth full ${passwordOf('ranged')}`)}`, /^-WRONGPASS/);
});

test('AUTH with another key keeps the number of the database, and ends a connection that listens', async (t) => {
  const { node } = await start(t);
  const [app, listening] = [await redisClientOf(t, node, 'ranged', 17), await redisClientOf(t, node, 'ranged')];
  const [asFull, asRanged] = [`auth ${passwordOf('full')}`, `auth ${passwordOf('ranged')}`];
  await run(app, 'set k 17', 'select 0', 'set k 16', 'select 1');
  t.deepEqual(await run(app, asFull, 'get k', asRanged, 'get k'), ['+OK', null, '+OK', '17']);
  t.is((await run(app, asFull, 'select 9', asRanged, 'get k')).at(-1), '16');
  await run(listening, 'hello 3', 'subscribe news');
  t.deepEqual(await run(listening, asFull), ['+OK']);
  await listening.closed;
});

test('a connection ends when its key gets other databases', async (t) => {
  const { node, keys } = await start(t);
  const app = await redisClientOf(t, node, 'ranged');
  keys.replaceWith(keysOfAllKinds({ ranged: { atomicFrom: 48 } }));
  await app.closed;
  t.true(node.log.some(({ event }) => event === 'key-renumbered'));
});

test('COPY and MOVE take the numbers of the key, also in a script', async (t) => {
  const app = await redisClientOf(t, (await start(t)).node, 'ranged', 17);
  const inScript = ['eval', "return redis.call('copy', 'a', 'c', 'db', 1)", '0'];
  t.deepEqual(await run(app, 'set a v', 'copy a b db 1', inScript, 'copy a d db 17'), ['+OK', 1, 1, OUT_OF_RANGE]);
  for (const reply of await run(app, 'copy a d db 0', 'move a 0')) t.regex(`${reply}`, /cannot enter or leave/);
});

test('FLUSHALL empties only the databases of the key, and invalidates nothing of others', async (t) => {
  const { node } = await start(t);
  const [app, full] = [await redisClientOf(t, node, 'ranged'), await redisClientOf(t, node, 'full')];
  const inEach = (command: string) => run(full, ...[0, 16, 17, 18].flatMap((one) => [`select ${one}`, command]));
  await inEach('set k v');
  await run(full, 'hello 3', 'client tracking on', 'get k');
  t.deepEqual(await run(app, 'flushall'), ['+OK']);
  t.deepEqual(await inEach('dbsize'), ['+OK', 1, '+OK', 0, '+OK', 0, '+OK', 1]);
  t.like(node.log.find(({ event }) => event === 'flush')?.fields, { key: 'ranged', database: 16, databases: 2 });
});

test('INFO, CLIENT LIST and MONITOR show a key its own numbers, and nothing of other ranges', async (t) => {
  const { node, keys } = await start(t);
  keys.replaceWith(keysOfAllKinds({ writer: { atomicFrom: 16, atomicCount: 2 }, tenant: { atomicFrom: 32 } }));
  const [app, monitor] = [await redisClientOf(t, node, 'ranged', 17), await redisClientOf(t, node, 'ranged')];
  const [twin, other, full] = await Promise.all(
    (['writer', 'tenant', 'full'] as const).map((kind) => redisClientOf(t, node, kind)),
  );
  await run(monitor, 'monitor');
  for (const client of [other, full, twin]) await run(client, 'publish news v', 'set k v');
  await run(app, 'select 1', 'set k v');
  t.deepEqual(
    (await heard(monitor, 4)).map((line) => `${line}`.replace(/^\S+ \[(\d+) \S+\]/, '$1')),
    ['0 "publish" "news" "v"', '0 "set" "k" "v"', '1 "select" "1"', '1 "set" "k" "v"'],
  );
  const found = async (client: RawRedis, command: string, pattern: RegExp) =>
    [...`${await run(client, command)}`.matchAll(pattern)].map((match) => match.slice(1).join(' ')).sort();
  t.deepEqual(await found(app, 'info keyspace', /db(\d+):keys=1/g), ['0', '1']);
  t.deepEqual(await found(full, 'info keyspace', /db(\d\d):keys=1/g), ['16', '17', '32']);
  const CLIENT = / db=(\d+) .* user=(\w+)/g;
  t.deepEqual(await found(app, 'client info', CLIENT), ['1 ranged']);
  t.deepEqual(await found(app, 'client list', CLIENT), ['0 ranged', '0 writer', '1 ranged']);
  t.deepEqual(await found(full, 'client list', CLIENT), ['0 full', '16 ranged', '16 writer', '17 ranged', '32 tenant']);
});

test('keyspace channels have the numbers of their subscriber', async (t) => {
  const { node } = await start(t);
  const [channel, pattern, writer] = await Promise.all([1, 2, 3].map(() => redisClientOf(t, node, 'ranged', 17)));
  const [operator, full] = [await redisClientOf(t, node, 'full'), await redisClientOf(t, node, 'full')];
  await run(channel, 'subscribe __keyspace@17__:k');
  await run(channel, 'subscribe __keyevent@1__:set');
  await run(pattern, 'psubscribe __key*__:k');
  await run(operator, 'subscribe __keyspace@17__:k');
  await run(full, 'set k v', 'select 1', 'set k v', 'select 18', 'set k v');
  await run(writer, 'set k v');
  t.deepEqual(await heard(channel), [['message', '__keyevent@1__:set', 'k']]);
  t.deepEqual(await heard(pattern), [['pmessage', '__key*__:k', '__keyspace@1__:k', 'set']]);
  t.deepEqual(await heard(operator), [['message', '__keyspace@17__:k', 'set']]);
});

test('channels are shared only by the keys of one range, however a message is sent', async (t) => {
  const { node, keys } = await start(t);
  // The byte 42 is a star in a pattern.
  keys.replaceWith(keysOfAllKinds({ writer: { atomicFrom: 16, atomicCount: 2 }, tenant: { atomicFrom: 42 } }));
  const kinds = ['ranged', 'tenant', 'full'] as const;
  const listeners = await Promise.all(kinds.map((kind) => redisClientOf(t, node, kind)));
  for (const listener of listeners)
    for (const command of ['psubscribe *', 'ssubscribe news']) await run(listener, command);
  for (const [at, kind] of (['writer', 'tenant', 'full'] as const).entries()) {
    const sender = await redisClientOf(t, node, kind);
    const forged = '\xffch\x10news';
    const script = ['eval', `redis.call('publish', 'script', '${kind}')`, '0'];
    t.deepEqual(await run(sender, `publish ${forged} ${kind}`, `spublish news ${kind}`, script), [1, 1, null]);
    const message = { channel: textBytes('native'), payload: textBytes(kind), isSharded: false };
    t.is(await (await nativeClientOf(t, node, kind)).relayMessage(message), 1);
    t.deepEqual(await heard(listeners[at], 4), [
      ['pmessage', '*', forged, kind],
      ['smessage', 'news', kind],
      ['pmessage', '*', 'script', kind],
      ['pmessage', '*', 'native', kind],
    ]);
    t.deepEqual(await run(sender, 'pubsub shardchannels', 'pubsub shardnumsub news', 'pubsub numpat'), [
      ['news'],
      ['news', 1],
      1,
    ]);
  }
  t.deepEqual(await run(listeners[0], 'sunsubscribe news'), [['sunsubscribe', 'news', 0]]);
});

test('a key that is denied flushes keeps every other right', async (t) => {
  const keeper = await redisClientOf(t, (await start(t)).node, 'keeper', 16);
  const library = "#!lua name=sums\nredis.register_function('one', function() return 1 end)";
  t.deepEqual(await run(keeper, 'set k v', ['function', 'load', library], 'fcall one 0'), ['+OK', 'sums', 1]);
  const inTransaction = await run(keeper, 'multi', 'flushdb', 'exec');
  const others = await run(
    keeper,
    ['eval', "return redis.call('flushdb')", '0'],
    'select 0',
    'del \xffdb\x10',
    'flushdb',
  );
  for (const reply of [inTransaction[1], others[0], ...others.slice(2)])
    t.regex(`${reply}`, /^-NOPERM the client key "keeper" has no right to flush/);
  t.deepEqual(await run(keeper, 'select 16', 'get k'), ['+OK', 'v']);
});

test('the warning about CROSSSLOT names --atomic-from', async (t) => {
  const { node } = await start(t);
  await run(await redisClientOf(t, node, 'full'), 'smove a b m');
  t.regex(`${node.log.find(({ event }) => event === 'crossslot')?.fields.message}`, /memdb app create/);
});
