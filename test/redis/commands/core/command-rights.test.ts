import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import { COMMANDS } from '../../../../src/redis/commands/table.js';
import { redisPassword } from '../../../../src/redis/endpoint/password.js';
import {
  AREAS,
  KINDS,
  keyOf,
  keysOfAllKinds,
  may,
  mayUseDatabase,
  redisClientOf,
} from '../../../harness/support/restricted-keys.js';
import { fromResp } from '../../support/entry-points.js';
import type { RawRedis, Words } from '../../support/raw-redis.js';
import { checkEachCommand, REFUSAL, run, start } from '../../support/rights-matrix.js';
import {
  COMMANDS_OF_CONNECTIONS,
  COMMANDS_ON_NAMES,
  FLUSHES,
  LISTINGS,
  OPEN_COMMANDS,
} from '../../support/rights-table.js';

test('every Redis command has a row in the table of rights', (t) => {
  const rows = [...COMMANDS_ON_NAMES, ...COMMANDS_OF_CONNECTIONS, ...LISTINGS, ...FLUSHES, ...OPEN_COMMANDS];
  t.deepEqual([...new Set(rows.map(([name]) => name))].sort(), COMMANDS.map(({ name }) => name).sort());
});

// The other kinds of key are in command-rights.extended.test.ts.
for (const database of [0, 16]) {
  test(`each Redis command in database ${database} obeys the rights of the key "shop", however it is sent`, (t) =>
    checkEachCommand(t, 'shop', database));
}

test('SELECT, COPY, MOVE and a key with the prefix of a database need the right to that database', async (t) => {
  const { node } = await start(t);
  const shop = await redisClientOf(t, node, 'shop');
  const refusal = '-NOPERM the client key "shop" has no right to use database 1';
  t.deepEqual(
    await run(shop, 'select 1', 'set shop:k v', 'copy shop:k shop:k db 1', 'get \xffdb\x01shop:k', 'get shop:k'),
    [refusal, '+OK', refusal, refusal, 'v'],
  );
  t.deepEqual(await run(shop, 'move shop:k 1'), [refusal]);
  const reader = await redisClientOf(t, node, 'reader');
  t.regex(`${await run(reader, 'move shop:k 1')}`, /^-NOPERM/);
});

for (const database of [0, 16]) {
  test(`SCAN, KEYS, DBSIZE and INFO show only readable keys of database ${database}`, async (t) => {
    const { node } = await start(t);
    const names = AREAS.flatMap((area) => [`${area}1`, `${area}2`]);
    const full = await redisClientOf(t, node, 'full', database);
    await run(full, ...names.map((name) => `set ${name} v`));
    for (const kind of KINDS.filter((one) => mayUseDatabase(one, database))) {
      const client = await redisClientOf(t, node, kind, database);
      const readable = names.filter((name) => may(kind, 'read', name, database)).sort();
      const [keys, [, scanned], size, info] = (await run(
        client,
        'keys *',
        'scan 0 count 1000',
        'dbsize',
        'info keyspace',
      )) as [string[], string[][], number, string];
      t.deepEqual([keys.sort(), scanned.sort(), size], [readable, readable, readable.length], kind);
      if (readable.length !== names.length) t.notRegex(info, /keys=/, kind);
      if (database === 0) continue;
      const [inScript, ...drawn] = await run(
        client,
        ['eval', "return redis.call('keys', '*')", '0'],
        ...new Array(20).fill('randomkey'),
      );
      t.deepEqual(inScript, readable, kind);
      t.true(
        drawn.every((name) => (readable.length === 0 ? name === null : readable.includes(name as string))),
        kind,
      );
    }
  });

  test(`a script in database ${database} that a refusal ends has no effect, and one that catches it goes on`, async (t) => {
    const shop = await redisClientOf(t, (await start(t)).node, 'shop', database);
    const script = (call: string): Words => [
      'eval',
      `redis.call('incr', KEYS[1]) redis.${call}('publish', 'other:news', 'v') return 'done'`,
      '1',
      'shop:n',
    ];
    const [refused, ...replies] = await run(shop, script('call'), 'get shop:n', script('pcall'), 'get shop:n');
    t.regex(`${refused}`, /^-NOPERM the client key "shop" has no right to write the channel "other:news"/);
    t.deepEqual(replies, [null, 'done', '1']);
  });

  test(`a key that may only read runs transactions and scripts that read in database ${database}`, async (t) => {
    const { node } = await start(t);
    const [shop, full] = [
      await redisClientOf(t, node, 'shop', database),
      await redisClientOf(t, node, 'full', database),
    ];
    await run(full, 'set catalog:s v', `hset catalog:h f ${'v'.repeat(999)}`);
    const call = (name: string, key: string): Words => ['eval', `return redis.call('${name}', KEYS[1])`, '1', key];
    t.deepEqual(await run(shop, call('get', 'catalog:s'), call('hlen', 'catalog:h')), ['v', 1]);
    t.deepEqual(await run(shop, 'watch catalog:none', 'multi', 'get catalog:none', 'exec'), [
      '+OK',
      '+OK',
      '+QUEUED',
      [null],
    ]);
    t.deepEqual(await run(shop, 'copy catalog:h shop:h', 'rename shop:h shop:i', 'hstrlen shop:i f'), [1, '+OK', 999]);
  });
}

test('a subscriber hears only the channels and keys that it may read, and PUBSUB lists only those', async (t) => {
  const { node } = await start(t);
  const [channels, changes, asking] = await Promise.all([1, 2, 3].map(() => redisClientOf(t, node, 'shop')));
  const [full, other] = [await redisClientOf(t, node, 'full'), await redisClientOf(t, node, 'full')];
  await run(other, 'subscribe other:news');
  await run(other, 'subscribe shop:news');
  await run(other, 'psubscribe other:*');
  await run(channels, 'psubscribe s*');
  await run(changes, 'subscribe __keyevent@0__:set');
  await run(full, 'publish secret v', 'publish shop:news v', 'set other:k v', 'set catalog:k v');
  t.deepEqual((await channels.receive(1)).map(fromResp), [['pmessage', 's*', 'shop:news', 'v']]);
  t.deepEqual((await changes.receive(1)).map(fromResp), [['message', '__keyevent@0__:set', 'catalog:k']]);
  t.deepEqual(await run(asking, 'pubsub channels', 'pubsub numsub other:news shop:news', 'pubsub numpat'), [
    ['shop:news'],
    ['other:news', 0, 'shop:news', 1],
    0,
  ]);
});

test('events and invalidations of an atomic database name only keys that the client may read', async (t) => {
  const { node } = await start(t);
  const [changes, target, tracking] = await Promise.all([1, 2, 3].map(() => redisClientOf(t, node, 'shop')));
  const full = await redisClientOf(t, node, 'full');
  t.regex(`${await run(changes, 'subscribe __keyspace@16__:other:k')}`, /^-NOPERM/);
  await run(changes, 'subscribe __keyevent@16__:set');
  const [id] = await run(target, 'client id', 'subscribe __redis__:invalidate');
  t.regex(`${await run(full, `client tracking on redirect ${id}`)}`, /does not exist/);
  t.deepEqual(await run(tracking, 'select 16', `client tracking on bcast redirect ${id}`), ['+OK', '+OK']);
  await run(full, 'select 16', 'mset other:k v catalog:k v');
  t.deepEqual((await changes.receive(1)).map(fromResp), [['message', '__keyevent@16__:set', 'catalog:k']]);
  t.deepEqual((await target.receive(1)).map(fromResp), [['message', '__redis__:invalidate', ['catalog:k']]]);
});

test('CLIENT LIST shows a restricted key only its own connections, and a viewer cannot log in', async (t) => {
  const { node } = await start(t);
  const [shop, , reader] = await Promise.all(
    (['shop', 'shop', 'reader'] as const).map((kind) => redisClientOf(t, node, kind)),
  );
  const usersFor = async (client: RawRedis) => `${await run(client, 'client list')}`.match(/user=\w+/g)?.sort();
  t.deepEqual(await usersFor(shop), ['user=shop', 'user=shop']);
  t.deepEqual(await usersFor(reader), ['user=reader', 'user=shop', 'user=shop']);
  t.regex(`${await run(shop, ['auth', 'viewer', redisPassword(keyOf('viewer').secret)])}`, /^-WRONGPASS/);
});

test('a change of rights reaches an open Redis connection, its queued transaction and its blocked pop', async (t) => {
  const { node, keys } = await start(t);
  const [queuing, blocked, probe] = await Promise.all([1, 2, 3].map(() => redisClientOf(t, node, 'shop')));
  const full = await redisClientOf(t, node, 'full');
  await run(queuing, 'multi', 'set shop:a:1 v', 'set shop:b:1 v');
  const popped = run(blocked, 'blpop shop:b:jobs 0');
  keys.replaceWith(keysOfAllKinds({ shop: { write: ['shop:a:'] } }));
  while (!REFUSAL.test(`${await run(probe, 'get shop:b:1')}`)) await setTimeout(20);
  await run(full, 'rpush shop:b:jobs job');
  t.regex(`${await popped}`, /^-NOPERM/);
  t.regex(`${await run(queuing, 'exec')}`, /^-NOPERM .* write the key "shop:b:1"/);
  t.deepEqual(await run(full, 'keys *'), [['shop:b:jobs']]);
});
