import { type Client, createClient, MemDbError } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import test from 'ava';
import { copyName, MANIFEST_FILE } from '../../src/backup/backup-manifest.js';
import { DirectoryStore } from '../../src/backup/history/directory-store.js';
import { History, type Target } from '../../src/backup/history/history.js';
import { verifyObjects, withLocalBackup } from '../../src/backup/history/read-restore-point.js';
import { bytesOfParts } from '../../src/backup/history/restore-point.js';
import { type RestoreResult, restoreBackup } from '../../src/backup/restore/restore-backup.js';
import type { ExistingKeysPolicy } from '../../src/backup/restore/restore-counters.js';
import { type BackUpResult, backUp } from '../../src/backup/take/back-up.js';
import { damageIn, readSegment, verifyFiles } from '../../src/backup/verify-backup.js';
import { hashedKey } from '../harness/simulator/checks/hashed-key.js';
import { SIM_PORT, SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { MemoryBucket, memoryScratchFile } from '../harness/support/memory-store.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { takeSingleBackup } from './single-backup.js';

const SEGMENT_BYTES: number = 128 * 1024;
const INDEX_BYTES: number = 1024 * 1024;

interface Running {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly db: Client;
  readonly settle: <Result>(promise: Promise<Result>) => Promise<Result>;
}

async function running(
  seed: number,
  options: Partial<SimClusterOptions> = {},
  started?: readonly string[],
): Promise<Running> {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, {
    nodes: 3,
    segmentBytes: SEGMENT_BYTES,
    valueBytesMax: 32 * 1024,
    ...options,
  });
  cluster.start(started);
  cluster.awaitReady(started);
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const db = createClient({ ports: world.createPorts('client'), seeds, key: TEST_KEYS.client, timeoutMs: 5000 });
  const settle = <Result>(promise: Promise<Result>): Promise<Result> => world.settle(promise, world.nowMs + 120_000);
  await settle(db.ready());
  return { world, cluster, db, settle };
}

const QUIET = {
  run: '1',
  nowMs: () => 0,
  timeoutMs: 5000,
  onProgress() {},
  onWarning() {},
  openSpool: memoryScratchFile,
};

const newTarget = (): Target => ({ name: 'B', store: new MemoryBucket().store() });

function backup(client: Client, target: Target): Promise<BackUpResult> {
  return backUp({ ...QUIET, client, target, isAlone: true });
}

async function newestIn(target: Target) {
  const history = await History.require(target);
  return [history, await history.choose(undefined)] as const;
}

const damageOf = async (target: Target) => verifyObjects(...(await newestIn(target)), QUIET);

async function restore(
  client: Client | undefined,
  target: Target,
  existing: ExistingKeysPolicy = 'refuse',
  indexBytesMax: number = INDEX_BYTES,
  nowMs: () => number = () => 0,
): Promise<RestoreResult> {
  const [history, manifest] = await newestIn(target);
  return restoreBackup(
    { manifest, open: (work) => withLocalBackup(history, manifest, QUIET, work) },
    { ...QUIET, client, existing, indexBytesMax, nowMs, pause: async () => {} },
  );
}

/** Every key with its value, as the cluster answers at quorum. */
async function contents(db: Client): Promise<Map<string, string | undefined>> {
  const keys: string[] = [];
  for await (const key of db.keys()) keys.push(key);
  return new Map((await db.getMany(keys)).map(({ key, value }) => [String(key), value]));
}

async function put(db: Client, entries: Iterable<[string, string]>): Promise<void> {
  for (const { error } of await db.setMany(entries)) if (error !== undefined) throw error;
}

/** Whether the fourth node has its partitions. */
function hasJoined({ topology }: SimCluster): boolean {
  return topology?.pending === undefined && topology?.nodes.length === 4;
}

const rows = (prefix: string, count: number, value: string): [string, string][] =>
  Array.from({ length: count }, (_, index) => [`${prefix}${index}`, `${value}:${index}`]);

test('values that grow a segment file survive full backup, incremental backup and restore', async (t) => {
  // While there is little data, segment files have 512 KiB.
  const options = { segmentBytes: 4 * 1024 * 1024, valueBytesMax: 1024 * 1024 };
  const { db, settle, cluster } = await running(4, options);
  const target = newTarget();
  const large = (value: string): string => value.repeat(1024 * 1024);
  await settle(db.set('first', large('1')));
  await settle(backup(db, target));
  // The active segment grows, again beyond the initial size of its file.
  await settle(put(db, rows('small:', 20, 'v')));
  await settle(db.set('second', large('2')));
  const { manifest, incremental } = await settle(backup(db, target));
  t.true(incremental);
  t.deepEqual(await settle(damageOf(target)), []);
  const segments = manifest.nodes.flatMap((node) => node.segments);
  t.true(segments.some(({ parts }) => bytesOfParts(parts) > 1024 * 1024));
  await settle(db.close());
  t.is(cluster.fatal.size, 0);

  const other = await running(5, options);
  await other.settle(restore(other.db, target));
  t.is(await other.settle(other.db.get('first')), large('1'));
  t.is(await other.settle(other.db.get('second')), large('2'));
  await other.settle(other.db.close());
});

test('a backup under load restores every earlier acknowledged write, into any cluster size', async (t) => {
  for (const [seed, nodes] of [
    [1, 1],
    [2, 4],
    [3, 3],
  ]) {
    const { world, db, settle, cluster } = await running(seed, { nodes: 3 });
    const target = newTarget();
    await settle(put(db, rows('kept:', 2000, 'v')));
    await settle(put(db, rows('deleted:', 200, 'v')));
    await settle(Promise.all(rows('deleted:', 200, '').map(([key]) => db.delete(key))));
    let going = true;
    const during = new Map<string, Set<string>>();
    const load = async (writer: number): Promise<void> => {
      for (let round = 0; going; round++) {
        const key = world.random.chance(0.5) ? `kept:${world.random.below(2000)}` : `new:${writer}:${round}`;
        during.set(key, (during.get(key) ?? new Set()).add(`w${writer}:${round}`));
        await db.set(key, `w${writer}:${round}`).catch(() => undefined);
      }
    };
    const writers = [0, 1, 2, 3].map(load);
    const result = await settle(backup(db, target));
    going = false;
    await settle(Promise.all(writers));
    t.false(result.incremental);
    t.is(result.bytes, result.freshBytes);
    t.deepEqual(await settle(damageOf(target)), []);

    const other = await running(seed + 100, { nodes, replicationFactor: Math.min(nodes, 3) });
    const restored = await other.settle(restore(other.db, target));
    const found = await other.settle(contents(other.db));
    t.is(restored.written, found.size);
    for (let index = 0; index < 2000; index++) {
      const value = found.get(`kept:${index}`) ?? 'absent';
      const sound = value === `v:${index}` || during.get(`kept:${index}`)?.has(value) === true;
      t.true(sound, `seed ${seed}: kept:${index} = ${value}`);
    }
    for (const [key, value] of found) {
      t.false(key.startsWith('deleted:'), key);
      if (key.startsWith('new:')) t.true(during.get(key)?.has(value ?? ''), key);
    }
    t.is(cluster.fatal.size + other.cluster.fatal.size, 0);
  }
});

test('full and incremental backups restore exact counter values into a cluster of another size', async (t) => {
  const { db, settle } = await running(21);
  const target = newTarget();
  const names = Array.from({ length: 40 }, (_, index) => `counter:${index}`);
  const count = (by: bigint): Promise<unknown> =>
    Promise.all(
      names.map(async (name, index) => {
        const counter = db.counter(name);
        await counter.add(by * BigInt(index), { consistency: 'quorum' });
        await counter.subtract(1n, { consistency: 'one' });
        if (index % 2 === 0) await counter.add(10n, { consistency: 'serial' });
      }),
    );
  await settle(count(3n));
  await settle(db.counter('even').add(5n));
  await settle(db.counter('even').subtract(5n));
  await settle(db.set('counter:1', 'a key of that name'));
  await settle(backup(db, target));
  await settle(count(1n));
  t.true((await settle(backup(db, target))).incremental);

  const wanted = names.map((_, index) => BigInt(4 * index - 2 + (index % 2 === 0 ? 20 : 0)));
  for (const nodes of [1, 4]) {
    const other = await running(121 + nodes, { nodes, replicationFactor: Math.min(nodes, 3) });
    const values = (): Promise<bigint[]> => Promise.all(names.map((name) => other.db.getQuorumCounter(name)));
    // So little memory that the counters go through the temporary file.
    const result = await other.settle(restore(other.db, target, 'refuse', 4096));
    t.like(result, { keys: 1, counters: 40, countersWritten: 40, countersKept: 0 });
    t.deepEqual(await other.settle(values()), wanted);
    t.is(await other.settle(other.db.get('counter:1')), 'a key of that name');
    t.like(await other.settle(restore(other.db, target, 'merge')), { countersWritten: 0, countersKept: 40 });
    t.deepEqual(await other.settle(values()), wanted, 'restored again, they count once');
    await other.settle(other.db.counter('counter:3').add(100n));
    await t.throwsAsync(other.settle(restore(other.db, target)), { message: /not empty/ });
    t.like(await other.settle(restore(other.db, target, 'overwrite')), { countersWritten: 1 });
    t.deepEqual(await other.settle(values()), wanted);
  }
});

test('an incremental backup adds new keys, and does not resurrect purged deletions', async (t) => {
  const { world, db, settle, cluster } = await running(4);
  const target = newTarget();
  await settle(put(db, rows('stays:', 300, 'x'.repeat(500))));
  await settle(put(db, rows('goes:', 300, 'y'.repeat(500))));
  const first = await settle(backup(db, target));
  await settle(Promise.all(rows('goes:', 300, '').map(([key]) => db.delete(key))));
  for (let round = 0; round < 30; round++) await settle(put(db, rows('busy:', 200, `${round}`.padEnd(1000, '.'))));
  world.run(world.nowMs + 60_000);
  const stats = cluster.node('n1').store?.stats();
  t.true((stats?.tombstones ?? 300) < 300, 'tombstones were purged');
  const second = await settle(backup(db, target));
  t.true(second.incremental);
  t.true(second.freshBytes <= second.bytes && first.bytes > 0);
  const third = await settle(backup(db, target));
  t.true(third.freshBytes < third.bytes / 10, `${third.freshBytes} of ${third.bytes} bytes are new`);
  t.deepEqual(await settle(damageOf(target)), []);
  const other = await running(104, { nodes: 2, replicationFactor: 2 });
  await other.settle(restore(other.db, target));
  const found = await other.settle(contents(other.db));
  const expected = [...rows('stays:', 300, 'x'.repeat(500)), ...rows('busy:', 200, '29'.padEnd(1000, '.'))];
  t.deepEqual([...found].sort(), expected.sort());
});

test("a key deleted after its partition moved is not restored from the former replica's log", async (t) => {
  const initialMembers = ['n1', 'n2', 'n3'];
  const { world, db, settle, cluster } = await running(
    11,
    { nodes: 4, initialMembers: 3, replicationFactor: 1 },
    initialMembers,
  );
  const target = newTarget();
  const values = rows('k', 1600, 'x'.repeat(500));
  await settle(put(db, values));
  cluster.start(['n4']);
  t.true(world.runUntil(() => hasJoined(cluster), world.nowMs + 60_000));
  const { topology } = cluster;
  if (topology === undefined) throw new Error('there is no cluster');
  const { number } = cluster.node('n4');
  const moved = values.filter(([key]) => topology.owners[hashedKey(key, topology).partition] === number);
  const gone = moved.slice(0, 60);
  await settle(Promise.all(gone.map(([key]) => db.delete(key))));
  world.run(world.nowMs + 20_000);
  // Triggers compaction only where the tombstones are.
  const busy = moved.slice(60);
  for (let round = 0; round < 30; round++) {
    await settle(
      put(
        db,
        busy.map(([key]) => [key, `${round}`.padEnd(1000, '.')]),
      ),
    );
  }
  world.run(world.nowMs + 10_000);
  await settle(backup(db, target));
  t.like(await settle(restore(undefined, target)), { keys: values.length - gone.length });
});

test('a backup by a client with a stale topology includes the data of a new replica', async (t) => {
  const initialMembers = ['n1', 'n2', 'n3'];
  const { world, db, settle, cluster } = await running(
    12,
    { nodes: 4, initialMembers: 3, replicationFactor: 1 },
    initialMembers,
  );
  const target = newTarget();
  const stale = db.topology;
  cluster.start(['n4']);
  t.true(world.runUntil(() => hasJoined(cluster), world.nowMs + 60_000));
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const writer = createClient({ ports: world.createPorts('writer'), seeds, key: TEST_KEYS.client });
  await settle(put(writer, rows('k', 200, 'v')));
  t.is(db.topology, stale);
  const { manifest } = await settle(backup(db, target));
  t.deepEqual([manifest.epoch, manifest.nodes.length], [cluster.topology?.epoch, 4]);
  t.like(await settle(restore(undefined, target)), { keys: 200 });
});

test('overwriting all keys during a backup causes no refusals or evictions', async (t) => {
  for (const eviction of ['reject', 'lru'] as const) {
    const memoryBytesMax = 4 * 1024 * 1024;
    const { world, db, settle } = await running(13, { memoryBytesMax, eviction });
    const target = newTarget();
    const keys = 2200;
    const value = 'x'.repeat(1000);
    for (let round = 0; round < 3; round++) await settle(put(db, rows('k', keys, value)));
    world.run(world.nowMs + 5000);
    let written = 0;
    let refused = 0;
    const writing: Client = Object.create(db, {
      openSnapshot: {
        value: async (node: number) => {
          const snapshot = await db.openSnapshot(node);
          const read = snapshot.read.bind(snapshot);
          // Writes as many bytes as the backup reads from node 1.
          snapshot.read = async (segment, offset) => {
            const chunk = await read(segment, offset);
            const count = node === 1 ? Math.ceil(chunk.length / 1000) : 0;
            const entries = Array.from({ length: count }, (): [string, string] => [`k${written++ % keys}`, value]);
            for (const { error } of await resultsOf(db.setMany(entries, { timeoutMs: 200 })))
              if (error !== undefined) refused++;
            return chunk;
          };
          return snapshot;
        },
      },
      topology: { get: () => db.topology },
    });
    await settle(backup(writing, target));
    t.deepEqual([refused, (await settle(contents(db))).size], [0, keys], eviction);
  }
});

test('an interrupted backup leaves the previous one intact', async (t) => {
  const { db, settle } = await running(5);
  const target = newTarget();
  await settle(put(db, rows('a', 500, 'x'.repeat(800))));
  await settle(backup(db, target));
  const [, before] = await settle(newestIn(target));
  await settle(put(db, rows('b', 800, 'z'.repeat(800))));
  let reads = 0;
  const stopping: Client = Object.create(db, {
    openSnapshot: {
      value: async (node: number) => {
        const snapshot = await db.openSnapshot(node);
        const read = snapshot.read.bind(snapshot);
        snapshot.read = (segment, offset) =>
          ++reads > 4 ? Promise.reject(new MemDbError('connection-lost', 'cut')) : read(segment, offset);
        return snapshot;
      },
    },
    topology: { get: () => db.topology },
  });
  await t.throwsAsync(settle(backup(stopping, target)), { code: 'connection-lost' });
  t.deepEqual((await settle(newestIn(target)))[1], before);
  t.deepEqual(await settle(damageOf(target)), []);
  const other = await running(105, { nodes: 1, replicationFactor: 1 });
  t.is((await other.settle(restore(other.db, target))).written, 500);
  t.true((await settle(backup(db, target))).incremental);
  t.deepEqual(await settle(damageOf(target)), []);
  t.is((await settle(restore(undefined, target))).keys, 1300);
});

test('a backup skips a node that is down, and fails without a majority', async (t) => {
  const { world, db, settle, cluster } = await running(6);
  const target = newTarget();
  await settle(put(db, rows('a', 100, 'x')));
  await settle(backup(db, target));
  cluster.crash('n2');
  world.run(world.nowMs + 3000);
  await settle(put(db, rows('b', 100, 'x')));
  const result = await settle(backup(db, target));
  t.deepEqual(
    result.missing.map(({ node }) => node),
    [cluster.node('n2').number],
  );
  t.is(result.manifest.nodes.length, 2);
  t.is((await settle(restore(undefined, target))).keys, 200);
  cluster.crash('n3');
  world.run(world.nowMs + 3000);
  const [, before] = await settle(newestIn(target));
  await t.throwsAsync(settle(backup(db, target)), { message: /a majority of the replicas/ });
  t.deepEqual((await settle(newestIn(target)))[1], before);
});

test('a restore refuses a non-empty cluster, unless merge or overwrite is given', async (t) => {
  const { db, settle } = await running(7);
  const target = newTarget();
  await settle(put(db, rows('k', 400, 'old')));
  await settle(backup(db, target));
  await settle(put(db, [['k1', 'newer']]));
  await settle(db.delete('k2'));
  await t.throwsAsync(settle(restore(db, target)), { message: /--merge/ });
  const merged = await settle(restore(db, target, 'merge'));
  t.deepEqual([merged.written, merged.kept], [1, 399]);
  t.is(await settle(db.get('k1')), 'newer');
  t.is(await settle(db.get('k2')), 'old:2');
  t.is((await settle(restore(db, target, 'overwrite'))).written, 400);
  t.is(await settle(db.get('k1')), 'old:1');
});

test('a restore fails before any write if one of its counters exists in the cluster', async (t) => {
  const { db, settle } = await running(14);
  const target = newTarget();
  await settle(put(db, rows('k', 1000, 'v')));
  for (let index = 0; index < 20; index++) await settle(db.counter(`c${index}`).add(1n));
  await settle(backup(db, target));
  const other = await running(114);
  await other.settle(other.db.counter('c19').add(7n));
  await t.throwsAsync(other.settle(restore(other.db, target, 'refuse', 2048)), { message: /counter c19 has a value/ });
  t.is((await other.settle(contents(other.db))).size, 0);
  t.is(await other.settle(other.db.getQuorumCounter('c0')), 0n);
});

test('a restore with little memory gives the same result', async (t) => {
  const { db, settle } = await running(8);
  const target = newTarget();
  await settle(put(db, rows('k', 1500, 'v')));
  await settle(Promise.all(rows('k', 100, '').map(([key]) => db.delete(key))));
  await settle(backup(db, target));
  const whole = await settle(restore(undefined, target));
  const parts = await settle(restore(undefined, target, 'refuse', 8 * 1024));
  t.deepEqual(parts, whole);
  t.deepEqual([whole.keys, whole.deleted], [1400, 100]);
});

test('a restore keeps expiry times, and skips values that have expired', async (t) => {
  const { world, db, settle } = await running(9);
  const target = newTarget();
  const { clock } = world.createPorts('backup');
  await settle(db.set('short', 'x', { ttlMs: 5000 }));
  await settle(db.set('long', 'x', { ttlMs: 60_000 }));
  const at = new Date('2100-01-01T00:00:00Z');
  await settle(db.change('far', { then: { set: 'x' }, expiry: { at } }));
  await settle(backup(db, target));
  world.run(world.nowMs + 10_000);
  const { value, expiresAt } = await settle(db.getVersion('long'));
  t.is(value, 'x');
  await settle(db.delete('long'));
  const result = await settle(restore(db, target, 'overwrite', INDEX_BYTES, () => clock.wallMs()));
  t.deepEqual([result.written, result.expired], [2, 1]);
  t.deepEqual((await settle(db.getVersion('far'))).expiresAt, at);
  t.like(await settle(db.getVersion('long')), { value, expiresAt });
  world.run(world.nowMs + 40_000);
  t.is(await settle(db.get('long')), 'x');
  world.run(world.nowMs + 15_000);
  t.is(await settle(db.get('long')), undefined);
});

test('every flipped byte of a single backup is found, with file and offset, and nothing damaged is restored', async (t) => {
  const { world, db, settle } = await running(10, { nodes: 1, replicationFactor: 1 });
  const disk = world.createPorts('backup').disk;
  const target = { name: 'B', store: new DirectoryStore(disk), disk };
  await settle(put(db, rows('k', 50, 'v')));
  const { manifest } = await settle(takeSingleBackup({ client: db, disk, timeoutMs: 5000 }));
  const [segment] = manifest.nodes[0].segments;
  const sound = readSegment(disk, segment);
  if (!(sound instanceof Uint8Array)) throw new Error(sound.reason);
  for (let at = 0; at < segment.bytes; at += 7) {
    const file = disk.open(segment.file);
    file.write(Uint8Array.of(sound[at] ^ 0x10), 0, 1, at);
    const [damage] = damageIn(verifyFiles(disk, manifest));
    t.is(damage?.file, segment.file);
    t.true(damage.offset <= at && at - damage.offset < 200, `flipped ${at}, found at ${damage.offset}`);
    file.write(sound, at, 1, at);
    file.close();
  }
  const file = disk.open(segment.file);
  file.write(Uint8Array.of(sound[300] ^ 1), 0, 1, 300);
  file.close();
  const other = await running(110, { nodes: 1, replicationFactor: 1 });
  await t.throwsAsync(other.settle(restore(other.db, target)), { message: /damaged at offset/ });
  t.is((await other.settle(contents(other.db))).size, 0);
  const text = Buffer.from(disk.read(MANIFEST_FILE)).toString().replace('"epoch": 1', '"epoch": 2');
  for (const name of [MANIFEST_FILE, copyName(MANIFEST_FILE)]) disk.replace(name, Buffer.from(text));
  await t.throwsAsync(newestIn(target), { message: /checksum is wrong/ });
});
