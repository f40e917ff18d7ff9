import { type Client, createClient, MemDbError } from '@memdb/client';
import { byteText, decodeResp, type RespValue, textBytes } from '@memdb/protocol';
import test from 'ava';
import { partsOf } from '../../src/migrate/collection-part.js';
import { addressIn } from '../../src/migrate/key-address.js';
import { KeyWriter } from '../../src/migrate/target/key-writer.js';
import { readKey } from '../../src/migrate/target/read-key.js';
import { scanDatabase } from '../../src/migrate/target/scan-database.js';
import { readSizeLimits } from '../../src/migrate/target/size-limits.js';
import { databaseKeyPrefix } from '../../src/model/database-prefix.js';
import type { Disk } from '../../src/ports/disk.js';
import { NO_LIBRARIES } from '../../src/redis/commands/functions/libraries.js';
import { StoredLibraries } from '../../src/redis/commands/functions/stored-libraries.js';
import { ClientDatabase } from '../../src/remote-redis/client-database.js';
import { commandIn } from '../client/support/client-stage.js';
import { SIM_PORT, SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { manifestIn, restoreSingle, type SingleRestore, takeSingleBackup } from './single-backup.js';

const FAR_MS = 4102444800000;
const READS = {
  hash: ['hgetall'],
  set: ['smembers'],
  zset: ['zrange', '0', '-1', 'withscores'],
  list: ['lrange', '0', '-1'],
  stream: ['xrange', '-', '+'],
};

const shown = (reply: RespValue): unknown =>
  reply instanceof Uint8Array ? byteText(reply) : Array.isArray(reply) ? reply.map(shown) : reply;
const numbered = (count: number, words: (at: number) => string[]): string[] =>
  Array.from({ length: count }, (_, at) => words(at)).flat();

async function running(seed: number, options: Partial<SimClusterOptions> = {}) {
  const world = new SimWorld(seed);
  const sizes = { nodes: 3, partitions: 4, segmentBytes: 128 * 1024, valueBytesMax: 32 * 1024 };
  const cluster = new SimCluster(world, { ...sizes, ...options });
  cluster.start();
  cluster.awaitReady();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const ports = world.createPorts('program');
  const db = createClient({ ports, seeds, key: TEST_KEYS.client, timeoutMs: 5000 });
  const settle = <Result>(promise: Promise<Result>) => world.settle(promise, world.nowMs + 60_000);
  await settle(db.ready());
  /** `database` is 0 or an atomic one. */
  const callIn = async (database: number, ...words: string[]): Promise<unknown> => {
    const key =
      database === 0 ? words[{ xgroup: 2, xinfo: 2, xreadgroup: 5 }[words[0]] ?? 1] : databaseKeyPrefix(database);
    const { replies } = await db.relayCommands(key, [words.map(textBytes)], true);
    return shown(decodeResp(replies[0]));
  };
  const call = (name: string, key: string, ...rest: string[]) => callIn(0, name, key, ...rest);
  const contents = async (database: number): Promise<Record<string, unknown>> => {
    const found: Record<string, unknown> = {};
    for await (const key of database === 0 ? db.keys() : ((await callIn(database, 'keys', '*')) as string[])) {
      const { status } = (await callIn(database, 'type', key)) as { status: keyof typeof READS };
      const [name, ...rest] = READS[status] ?? ['get'];
      const lastId = status === 'stream' ? [await callIn(database, 'memdb.xread', key, '$', '1')] : [];
      found[key] = [
        status,
        await callIn(database, 'pexpiretime', key),
        await callIn(database, name, key, ...rest),
        ...lastId,
      ];
    }
    return found;
  };
  const shared = { directory: 'B', timeoutMs: 5000, onProgress: () => {} };
  return {
    ...{ world, cluster, db, settle, call, disk: ports.disk },
    run: (name: string, key: string, ...rest: string[]) => settle(call(name, key, ...rest)),
    runIn: (database: number, ...words: string[]) => settle(callIn(database, ...words)),
    contents: (database = 0) => settle(contents(database)),
    backup: async () => (await settle(takeSingleBackup({ ...shared, client: db, disk: ports.disk }))).manifest,
    restore: (disk: Disk, changes: Partial<SingleRestore> = {}) => {
      const manifest = manifestIn(disk);
      const limits = { indexBytesMax: 2 ** 20, nowMs: () => ports.clock.wallMs() };
      return settle(
        restoreSingle({ ...shared, ...limits, client: db, disk, manifest, existing: 'refuse', ...changes }),
      );
    },
  };
}

test('a restore adds the libraries of functions to those of the cluster, and counts them as no key', async (t) => {
  const [from, to] = [await running(1), await running(2)];
  const stored = ({ db }: typeof from) =>
    new StoredLibraries(new ClientDatabase(db, { nowMs: () => 0, prefix: undefined }), { libraries: NO_LIBRARIES });
  const library = (name: string, code: string) => ({
    name,
    code,
    functions: [{ name, description: '\xff\n', flags: [] }],
  });
  const saved = [library('a', 'saved\n'.repeat(3000)), library('b', 'saved')];
  const present = [library('b', 'present'), library('c', 'present')];
  await from.settle(stored(from).change((none) => none.with(saved)));
  await to.settle(stored(to).change((none) => none.with(present)));
  await from.backup();

  t.like(await to.restore(from.disk, { existing: 'merge' }), { keys: 0, written: 0 });
  t.deepEqual((await to.settle(stored(to).read())).all, [saved[0], ...present]);
  await to.restore(from.disk, { existing: 'overwrite' });
  t.deepEqual((await to.settle(stored(to).read())).all, [...saved, present[1]]);
});

test('a restore brings back collections of every type and size, with their expiry, and no deleted one', async (t) => {
  const from = await running(1);
  const { run } = from;
  await run('hset', 'hash', '\xff\0', '', 'long', 'v'.repeat(20_000));
  await run('sadd', 'set', '', '\xfe');
  await run('zadd', 'zset', 'inf', 'top', '-inf', 'bottom', '0.1', 'tenth', '5e-324', 'least');
  await run('rpush', 'list', 'a', 'a', '');
  for (let round = 0; round < 25; round++) {
    await run('rpush', 'large list', ...numbered(100, (at) => [`${round} ${at}`.padEnd(100)]));
    await run('zadd', 'large zset', ...numbered(90, (at) => [`${at / 7}`, `${round} ${at}`]));
  }
  for (const key of ['set', 'large list']) await run('pexpireat', key, `${FAR_MS}`);
  await run('rpush', 'drained', 'job'.repeat(100));
  await run('lpop', 'drained');
  await run('sadd', 'replaced', 'member');
  await run('set', 'replaced', 'string');
  t.is((await from.backup()).format, 4);

  // With more nodes than replicas, a key's replicas must pull the pages from those of the staging key.
  const to = await running(2, { nodes: 5, partitions: 16 });
  t.like(await to.restore(from.disk), { keys: 7, written: 7, deleted: 1, torn: 0 });
  t.deepEqual(await to.contents(), await from.contents());
});

for (const database of [0, 200]) {
  test(`a restore brings back the expiries of fields in database ${database}, apart from those of their keys`, async (t) => {
    const from = await running(9, { nodes: 1 });
    const run = (...words: string[]) => from.runIn(database, ...words);
    await run('hsetex', 'all', 'pxat', `${FAR_MS}`, 'fields', '2', '0', 'v', '1', 'v');
    await run('hset', 'some', ...numbered(1200, (at) => [`${at}`, 'v']));
    await run('hpexpireat', 'some', `${FAR_MS}`, 'fields', '1', '1');
    await run('pexpireat', 'some', `${FAR_MS + 1}`);
    await from.backup();
    const to = await running(10, { nodes: 1 });
    await to.restore(from.disk);
    t.deepEqual(await to.contents(database), await from.contents(database));
    t.deepEqual(await to.runIn(database, 'hpexpiretime', 'all', 'fields', '2', '0', '1'), [FAR_MS, FAR_MS]);
    t.deepEqual(await to.runIn(database, 'hpexpiretime', 'some', 'fields', '2', '0', '1'), [-1, FAR_MS]);
  });

  test(`a restore brings back the streams of database ${database} with their last ids and groups, also empty ones`, async (t) => {
    const from = await running(9, { nodes: 1 });
    const run = (...words: string[]) => from.runIn(database, ...words);
    for (let at = 1; at <= 30; at++) await run('xadd', 'large', `${at}-7`, 'same', 'v'.repeat(20_000), 'same', '\xff');
    await run('xgroup', 'create', 'large', '\xff', '27-7');
    await run('xreadgroup', 'group', '\xff', 'ann', 'streams', 'large', '>');
    await run('xclaim', 'large', '\xff', '', '0', '29-7');
    await run('xdel', 'large', '30-7');
    await run('pexpireat', 'large', `${FAR_MS}`);
    await run('xadd', 'trimmed', 'maxlen', '0', '18446744073709551615-5', 'a', 'b');
    await run('xadd', 'unused', 'maxlen', '0', '*', 'a', 'b');
    await run('xsetid', 'unused', '0-0');
    await from.backup();
    const to = await running(10, { nodes: 1 });
    t.like(await to.restore(from.disk), { keys: 3, written: 3 });
    const restored = await to.contents(database);
    t.deepEqual(restored, await from.contents(database));
    for (const line of ['xinfo stream large', 'xinfo stream unused', 'xinfo groups large', 'xpending large \xff'])
      t.deepEqual(await to.runIn(database, ...line.split(' ')), await run(...line.split(' ')));
    t.deepEqual(restored.trimmed, ['stream', -1, [], ['18446744073709551615-5', []]]);
  });
}

test('a restore brings back the paged strings of an atomic database, from its tree and from its journal', async (t) => {
  const from = await running(13, { nodes: 1 });
  await from.runIn(16, 'set', 'text', 'x'.repeat(20_000), 'pxat', `${FAR_MS}`);
  await from.runIn(16, 'setrange', 'text', '16380', 'in two pieces');
  await from.world.play(from.world.nowMs + 3000);
  await from.runIn(16, 'setbit', 'bits', '200000', '1');
  await from.backup();
  const to = await running(14, { nodes: 1 });
  t.like(await to.restore(from.disk), { keys: 2, written: 2 });
  t.deepEqual(await to.contents(16), {
    bits: ['string', -1, `${'\0'.repeat(25_000)}\x80`],
    text: ['string', FAR_MS, `${'x'.repeat(16_380)}in two pieces`.padEnd(20_000, 'x')],
  });
});

test('an atomic database refuses its clients until a restore has written all its keys, and merge never mixes two', async (t) => {
  const from = await running(11, { nodes: 1 });
  await from.runIn(16, 'mset', '', 'unnamed', 'lock', '\xff', 'brief', '');
  await from.runIn(16, 'hset', 'job', 'name', 'mail');
  await from.runIn(16, 'sadd', 'stalled', '1');
  await from.runIn(16, 'zadd', 'delayed', '0.1', '1');
  await from.runIn(16, 'rpush', 'wait', ...numbered(2500, (at) => [`${at}`]));
  for (const key of ['lock', 'job']) await from.runIn(16, 'pexpireat', key, `${FAR_MS}`);
  await from.runIn(16, 'pexpire', 'brief', '50000');
  await from.backup();
  const { brief, ...whole } = await from.contents(16);
  t.truthy(brief);

  const to = await running(12, { nodes: 1 });
  to.world.run(from.world.nowMs + 50_000);
  const interruptedAfter = async (count: number): Promise<void> => {
    let requests = 0;
    const relayCommands: Client['relayCommands'] = (...given) =>
      ++requests > count ? Promise.reject(new MemDbError('client-closed', 'killed')) : to.db.relayCommands(...given);
    const client = withRelay(to.db, relayCommands);
    await t.throwsAsync(to.restore(from.disk, { client, existing: 'overwrite' }), { message: 'killed' });
    for (const words of [['get', 'lock'], ['set', 'a', 'b'], ['dbsize']])
      t.regex(((await to.runIn(16, ...words)) as { error: string }).error, /^LOADING .*restore --merge/);
  };
  await interruptedAfter(4);
  await to.backup();
  const { keys, torn, shortfalls } = await to.restore(to.disk, { client: undefined });
  t.deepEqual([keys, torn], [0, 1]);
  t.regex(shortfalls.join(), /^atomic database 16 is left out/);
  t.like(await to.restore(from.disk, { existing: 'merge' }), { keys: 6, written: 6, expired: 1 });
  t.deepEqual(await to.contents(16), whole);

  await to.runIn(16, 'rename', 'job', 'its own');
  const own = await to.contents(16);
  t.like(await to.restore(from.disk, { existing: 'merge' }), { written: 0, databasesKept: [16] });
  t.deepEqual(await to.contents(16), own);
  t.like(await to.restore(from.disk, { existing: 'overwrite' }), { written: 6 });
  t.deepEqual(await to.contents(16), whole);

  await interruptedAfter(1);
  await to.runIn(16, 'flushdb');
  t.deepEqual(await to.contents(16), {});
  let requests = 0;
  const relayCommands: Client['relayCommands'] = async (...given) => {
    if (++requests === 3) await commandIn(to.db, 16, 'flushdb');
    return to.db.relayCommands(...given);
  };
  const flushed = to.restore(from.disk, { client: withRelay(to.db, relayCommands), existing: 'overwrite' });
  await t.throwsAsync(flushed, { message: /^database 16 is not restored.*flush/ });
  t.deepEqual(await to.contents(16), {});
});

test('an interrupted restore shows no part of a collection, and merge or overwrite complete it', async (t) => {
  const from = await running(4, { nodes: 1 });
  await from.run('rpush', 'queue', ...numbered(2500, (at) => [`${at}`]));
  await from.run('sadd', 'small', 'of the backup');
  await from.run('set', 'string', 'of the backup');
  await from.backup();
  const whole = await from.contents();

  const to = await running(5, { nodes: 1 });
  let requests = 0;
  const relayCommands: Client['relayCommands'] = (...given) =>
    given[2] && ++requests > 1
      ? Promise.reject(new MemDbError('client-closed', 'killed'))
      : to.db.relayCommands(...given);
  const client = withRelay(to.db, relayCommands);
  await t.throwsAsync(to.restore(from.disk, { client, existing: 'overwrite' }), { message: 'killed' });
  t.regex(Object.keys(await to.contents()).join(), /^memdb-staging:\w+$/);
  const [staging] = Object.keys(await to.contents());
  t.true(((await to.run('ttl', staging)) as number) > 0);
  await to.run('del', staging);

  await to.run('hset', 'small', 'its', 'own');
  await to.run('rpush', 'string', 'its own');
  const own = await to.contents();
  t.like(await to.restore(from.disk, { existing: 'merge' }), { written: 1, kept: 2 });
  t.deepEqual(await to.contents(), { ...whole, ...own });
  await to.run('rpush', 'queue', 'later');
  await to.run('expire', 'small', '1000');
  t.like(await to.restore(from.disk, { existing: 'overwrite' }), { written: 3, kept: 0 });
  t.deepEqual(await to.contents(), whole);
});

for (const database of [0, 16]) {
  test(`elements above limits.max_value in database ${database} are restored, exported and imported`, async (t) => {
    const sizes = { nodes: 1, segmentBytes: 1024 * 1024 };
    const from = await running(6, { ...sizes, valueBytesMax: 512 * 1024 });
    const run = (...words: string[]) => from.runIn(database, ...words);
    const [long, longer] = ['x'.repeat(5000), 'y'.repeat(100_000)];
    await run('rpush', 'list', 'a', long, longer, 'b');
    await run('hset', 'hash', longer, long);
    await run('sadd', 'set', 'a', longer);
    await run('zadd', 'zset', '1', longer);
    await run('xadd', 'stream', '1-1', ...numbered(20, (at) => [`${at}`, 'z'.repeat(4000)]));
    if (database !== 0) await run('set', longer, 'a long name');
    await from.backup();
    const to = await running(7, { ...sizes, valueBytesMax: 4096 });
    await to.restore(from.disk, { limits: await to.settle(readSizeLimits(to.db, 5000)) });
    t.regex(((await to.runIn(database, 'rpush', 'list', long)) as { error: string }).error, /max_value is 4096/);

    const back = await running(13, { ...sizes, valueBytesMax: 512 * 1024 });
    const copy = async (source: Client, client: Client): Promise<void> => {
      const writer = new KeyWriter({ client, keepsExisting: false, timeoutMs: 5000, nowMs: () => 0 });
      for await (const name of scanDatabase(source, database, '', 5000)) {
        const read = await readKey({ client: source, timeoutMs: 5000, nowMs: () => 0 }, addressIn(database, name));
        if (read?.kind === 'opened') for await (const part of read.parts) await writer.add(part);
        else if (read !== undefined) await writer.add(read);
      }
      await writer.finish();
    };
    await to.settle(copy(to.db, to.db));
    await to.backup();
    await back.restore(to.disk);
    t.deepEqual(await back.contents(database), await from.contents(database));
  });
}

test('a restore names the setting that a key exceeds before its first write, and an import keeps the old key', async (t) => {
  const cases: [setting: RegExp, database: number, ...words: string[]][] = [
    [/"list".*storage.segment_size/, 0, 'rpush', 'list', 'x'.repeat(200_000)],
    [/"zset" of database 16.*storage.segment_size/, 16, 'zadd', 'zset', '1', 'x'.repeat(40_000)],
    [/"string" of database 16.*limits.max_value/, 16, 'set', 'string', 'x'.repeat(5000)],
    [/"string".*limits.max_value/, 0, 'set', 'string', 'x'.repeat(5000)],
  ];
  const to = await running(7, { nodes: 1, valueBytesMax: 4096 });
  const limits = await to.settle(readSizeLimits(to.db, 5000));
  for (const [message, database, ...words] of cases) {
    const from = await running(6, { nodes: 1, segmentBytes: 1024 * 1024, valueBytesMax: 512 * 1024 });
    for (const number of [0, 16]) await from.runIn(number, 'set', 'before', '1');
    await from.runIn(database, ...words);
    await from.backup();
    await t.throwsAsync(to.restore(from.disk, { limits }), { message });
    t.deepEqual([await to.contents(), await to.contents(16)], [{}, {}]);
  }

  await to.run('set', 'list', 'its own');
  const writer = new KeyWriter({ client: to.db, keepsExisting: false, timeoutMs: 5000, nowMs: () => 0 });
  const [part] = partsOf({ key: textBytes('list'), type: 'list', expiresAtMs: undefined }, [['x'.repeat(200_000)]]);
  const written = writer.add(part).then(() => writer.finish());
  await t.throwsAsync(to.settle(written), { message: /"list" is not stored.*storage.segment_size/ });
  t.deepEqual(await to.contents(), { list: ['string', -1, 'its own'] });
});

test('under load and compaction, each log of a backup has all pages of its roots', async (t) => {
  const { world, cluster, call, settle, backup, restore, disk } = await running(8);
  let isRunning = true;
  const load = async (key: string): Promise<void> => {
    while (isRunning) await call('hset', key, `${world.random.below(40)}`, 'v'.repeat(world.random.pick([200, 9000])));
  };
  const keys = ['a', 'b', 'c'];
  for (const key of keys) await settle(call('hset', key, 'first', ''));
  const loads = keys.map(load);
  const compactions = (): number => cluster.ports('n1').telemetry.metric('compaction_groups_total') ?? 0;
  for (let round = 0; round < 4; round++) {
    for (const before = compactions(); compactions() === before;) await world.play(world.nowMs + 10);
    const manifest = await backup();
    for (const node of manifest.nodes) {
      const alone = { client: undefined, manifest: { ...manifest, nodes: [node] } };
      t.like(await restore(disk, alone), { keys: keys.length, torn: 0 });
    }
  }
  isRunning = false;
  await settle(Promise.all(loads));
});

function withRelay(client: Client, relayCommands: Client['relayCommands']): Client {
  return new Proxy(client, {
    get: (real, name) => {
      const member = name === 'relayCommands' ? relayCommands : Reflect.get(real, name);
      return typeof member === 'function' ? member.bind(real) : member;
    },
  });
}
