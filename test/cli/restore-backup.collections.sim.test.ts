import { type Client, createClient, MemDbError } from '@memdb/client';
import { byteText, decodeResp, type RespValue, textBytes } from '@memdb/protocol';
import test from 'ava';
import { type BackupManifest, readManifest } from '../../src/cli/backup/backup-manifest.js';
import { type RestoreOptions, restoreBackup } from '../../src/cli/backup/restore-backup.js';
import { takeBackup } from '../../src/cli/backup/take-backup.js';
import type { Disk } from '../../src/ports/disk.js';
import { SIM_PORT, SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const FAR_MS = 4102444800000;
const READS = {
  hash: ['hgetall'],
  set: ['smembers'],
  zset: ['zrange', '0', '-1', 'withscores'],
  list: ['lrange', '0', '-1'],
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
  const call = async (name: string, key: string, ...rest: string[]): Promise<unknown> => {
    const { replies } = await db.relayCommands(key, [[name, key, ...rest].map(textBytes)], true);
    return shown(decodeResp(replies[0]));
  };
  const contents = async (): Promise<Record<string, unknown>> => {
    const found: Record<string, unknown> = {};
    for await (const key of db.keys()) {
      const { status } = (await call('type', key)) as { status: keyof typeof READS };
      const [name, ...rest] = READS[status] ?? ['get'];
      found[key] = [status, await call('pexpiretime', key), await call(name, key, ...rest)];
    }
    return found;
  };
  const shared = { directory: 'B', timeoutMs: 5000, onProgress: () => {} };
  return {
    ...{ world, cluster, db, settle, call, disk: ports.disk },
    run: (name: string, key: string, ...rest: string[]) => settle(call(name, key, ...rest)),
    contents: () => settle(contents()),
    backup: async () => (await settle(takeBackup({ ...shared, client: db, disk: ports.disk, nowMs: 0 }))).manifest,
    restore: (disk: Disk, changes: Partial<RestoreOptions> = {}) => {
      const manifest = readManifest(disk, 'B') as BackupManifest;
      const limits = { indexBytesMax: 2 ** 20, nowMs: () => ports.clock.wallMs() };
      return settle(
        restoreBackup({ ...shared, ...limits, client: db, disk, manifest, existing: 'refuse', ...changes }),
      );
    },
  };
}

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
  t.is((await from.backup()).format, 2);

  // With more nodes than replicas, a key's replicas must pull the pages from those of the staging key.
  const to = await running(2, { nodes: 5, partitions: 16 });
  t.like(await to.restore(from.disk), { keys: 7, written: 7, deleted: 1, torn: 0 });
  t.deepEqual(await to.contents(), await from.contents());
});

test('a backup has format 2 as long as one of its segments has a collection, and format 1 before', async (t) => {
  const { db, settle, run, backup } = await running(3, { nodes: 1 });
  await settle(db.set('lock', 'held', { consistency: 'serial' }));
  t.is((await backup()).format, 1);
  await run('sadd', 'set', 'a');
  t.is((await backup()).format, 2);
  t.is((await backup()).format, 2, 'although no segment was read again');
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
    ++requests > 1 ? Promise.reject(new MemDbError('client-closed', 'killed')) : to.db.relayCommands(...given);
  const client = { relayCommands } as Client;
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

test('a collection that the cluster refuses leaves the key that it was to replace', async (t) => {
  const from = await running(6, { nodes: 1 });
  await from.run('rpush', 'list', 'x'.repeat(5000));
  await from.backup();
  const to = await running(7, { nodes: 1, valueBytesMax: 4096 });
  await to.run('set', 'list', 'its own');
  await t.throwsAsync(to.restore(from.disk, { existing: 'overwrite' }), { message: /"list" is not stored.*max_value/ });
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
    for (const before = compactions(); compactions() === before; ) await world.play(world.nowMs + 10);
    const manifest = await backup();
    for (const node of manifest.nodes) {
      const alone = { client: undefined, manifest: { ...manifest, nodes: [node] } };
      t.like(await restore(disk, alone), { keys: keys.length, torn: 0 });
    }
  }
  isRunning = false;
  await settle(Promise.all(loads));
});
