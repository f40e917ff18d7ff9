import test from 'ava';
import { encodeManifest, writeManifest } from '../../src/backup/backup-manifest.js';
import type { Encryption } from '../../src/backup/history/age.js';
import { History } from '../../src/backup/history/history.js';
import { prune } from '../../src/backup/history/prune.js';
import { manifestName, manifestNames, partsOf, type RestorePoint } from '../../src/backup/history/restore-point.js';
import { withKeysCounted } from '../../src/backup/take/back-up.js';
import { RESTORE_MARKER } from '../../src/model/database-prefix.js';
import { SNAPSHOT_IDLE_MS } from '../../src/storage/snapshot-sessions.js';
import { memoryScratchFile } from '../harness/support/memory-store.js';
import { BackupStage, stopAt } from './backup-stage.js';
import { takeSingleBackup } from './single-backup.js';

const KEEP_ONE = { keep: { count: 1 } };
const LONG = 'x'.repeat(1000);

/** Stands in for age, whose library does not run on virtual time. */
const flipped = async (bytes: Uint8Array): Promise<Uint8Array> => Uint8Array.from(bytes, (byte) => ~byte);
const encryptionTo = (...recipients: string[]): Encryption => ({ recipients, encrypt: flipped });

/** The objects that no restore point names. */
async function leftovers(stage: BackupStage): Promise<string[]> {
  const points = (await (await History.read(stage.target())).points()) as RestorePoint[];
  const named = new Set(points.flatMap(partsOf).map(({ object }) => object));
  return stage.bucket.names('data').filter((name) => !named.has(name));
}

/** Stops a backup at its first listing once the bucket has this manifest. */
function stopAfterManifest(stage: BackupStage, id: number): ReturnType<typeof stopAt> {
  return stopAt((request) => request === 'list' && stage.bucket.objects.has(manifestName(id)));
}

for (const database of [3, 18]) {
  test(`a restore point after few writes to database ${database} stores little, and counts its keys`, async (t) => {
    const stage = new BackupStage(1, { nodes: 3 });
    await stage.fill(database, 'k', 1000, LONG);
    await stage.world.play(stage.world.nowMs + 10_000);
    const first = await stage.backup();
    await stage.fill(database, 'k99', 3, 'new');
    await stage.fill(0, 'other', 2);
    await stage.world.play(stage.world.nowMs + 10_000);
    const second = await stage.backup();
    t.true(second.freshBytes < first.bytes / 10, `${second.freshBytes} of ${first.bytes}`);
    t.deepEqual([first.manifest.keys, second.manifest.keys], [{ [database]: 1000 }, { 0: 2, [database]: 1000 }]);
    const fresh = new BackupStage(2);
    await fresh.restore({ target: stage.target() });
    t.deepEqual(await fresh.contents(database), await stage.contents(database));
  });
}

test('the keys of a restore point are counted right where no node holds all of them', async (t) => {
  const stage = new BackupStage(1, { nodes: 5, partitions: 16 });
  await stage.fill(2, 'k', 301);
  await stage.fill(20, 'k', 7);
  await stage.world.play(stage.world.nowMs + 1000);
  t.deepEqual((await stage.backup()).manifest.keys, { 2: 301, 20: 7 });
});

test('--keep leaves a number of restore points or those of a time, always the newest, and all that they need', async (t) => {
  const stage = new BackupStage();
  const completed: number[] = [];
  for (let round = 1; round <= 5; round++) {
    await stage.fill(0, 'k', 100 + round, `${round}${LONG}`);
    completed[round] = Date.parse(`${(await stage.backup({ keep: { count: 3 } })).manifest.completed}`);
    await stage.world.play(stage.world.nowMs + 10_000);
  }
  t.deepEqual(await stage.keysById(), { 3: 103, 4: 104, 5: 105 });
  t.deepEqual(await leftovers(stage), []);

  const history = await History.read(stage.target());
  t.is((await history.choose({ atMs: completed[5] - 1000 })).id, 4);
  t.is((await history.choose({ atMs: completed[5] })).id, 5);
  await t.throwsAsync(history.choose({ atMs: completed[2] }), { message: /no restore point that was complete at/ });
  await t.throwsAsync(history.choose({ id: 2 }), { message: /no restore point 2/ });

  t.deepEqual(await prune(stage.target(), { ageMs: 15_000 }, completed[5]), { removed: [3], left: 2 });
  stage.bucket.objects.set('data/notes.txt', Uint8Array.of(1));
  await prune(stage.target(), { ageMs: 1 }, completed[5] + 1e9);
  t.deepEqual(await stage.keysById(), { 5: 105 });
  t.deepEqual(await leftovers(stage), ['data/notes.txt']);
});

test('the single backup of an older release becomes restore point 1, and without --keep no backup replaces another', async (t) => {
  const stage = new BackupStage();
  const { directory: target, ports } = stage;
  const deleteFrom = async (first: number): Promise<void> => {
    for (let at = first; at < 20; at++) await stage.run(0, 'del', `k${at}`);
  };
  await stage.fill(0, 'k', 10);
  await stage.settle(stage.db.ready());
  const { manifest } = await stage.settle(takeSingleBackup({ client: stage.db, disk: ports.disk, timeoutMs: 5000 }));
  const { keys, clusterFormat, ...older } = manifest;
  writeManifest(ports.disk, { ...older, format: 3 });
  const history = await History.read(target);
  t.like(await withKeysCounted(history, await history.choose(undefined), { openSpool: memoryScratchFile }), {
    keys: { 0: 10 },
    mainStores: [{ application: '', keys: 10 }],
  });
  await deleteFrom(4);
  await stage.backup({ target });
  t.regex(stage.warnings.join(), /has 4 keys, and the one before had 10.*--from B --at 1$/);
  await deleteFrom(3);
  await stage.backup({ target });
  t.deepEqual(await stage.keysById(target), { 1: 10, 2: 4, 3: 3 });
  t.like(JSON.parse(`${Buffer.from(ports.disk.read('BACKUP.json'))}`), { manifest: { format: 4 } });

  await stage.backup({ target, isFull: true, ...KEEP_ONE });
  t.deepEqual(await stage.keysById(target), { 4: 3 });
  t.deepEqual(ports.disk.list(`nodes/${older.nodes[0].node}`), []);
});

test('a backup that is killed at any request leaves every restore point whole, and the next one cleans up', async (t) => {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 150, LONG);
  await stage.backup();
  await stage.backup();
  await stage.fill(0, 'k', 300, LONG);
  const before = new Map(stage.bucket.objects);
  const outcomes = new Set<string>();
  for (let killAt = 1, steps = Number.POSITIVE_INFINITY; killAt <= steps; killAt++) {
    stage.bucket.objects.clear();
    for (const [name, bytes] of before) stage.bucket.objects.set(name, bytes);
    steps = 0;
    const target = stage.target(() => ++steps >= killAt && Promise.reject(new Error('killed')));
    await stage.backup({ target, ...KEEP_ONE }).catch(({ message }) => t.is(message, 'killed'));
    if (steps >= killAt) steps = Number.POSITIVE_INFINITY;
    const keys = await stage.keysById();
    for (const [id, count] of Object.entries(keys)) t.is(count, id === '3' ? 300 : 150);
    outcomes.add(Object.keys(keys).join());
    await stage.backup();
    t.deepEqual(await leftovers(stage), []);
  }
  t.deepEqual([...outcomes], ['1,2', '1,2,3', '2,3', '3']);
});

test('a backup to a full target takes back what it has written', async (t) => {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 10);
  await stage.backup();
  await stage.fill(0, 'k', 500, LONG);
  let writes = 0;
  const target = stage.target(
    (request, _, isDone) => request === 'write' && !isDone && ++writes > 2 && Promise.reject(new Error('full')),
  );
  await t.throwsAsync(stage.backup({ target, ...KEEP_ONE }), { message: 'full' });
  t.deepEqual([await stage.keysById(), await leftovers(stage)], [{ 1: 10 }, []]);
});

for (const [step, others] of [
  ['write', 1],
  ['create', 1],
  ['create', 2],
] as const) {
  test(`a backup that stands still at a ${step} while ${others} more finish and prune is dropped`, async (t) => {
    const stage = new BackupStage();
    await stage.fill(0, 'k', 10);
    await stage.backup();
    await stage.fill(0, 'k', 20);
    const { gate, reached, resume } = stopAt((request, name) => request === step && name !== 'BACKUP.json');
    const slow = stage.beginBackup({ target: stage.target(gate), ...KEEP_ONE });
    await stage.settle(reached);
    await stage.fill(0, 'k', 30);
    for (let left = others; left > 0; left--) await stage.backup({ isFull: true, ...KEEP_ONE });
    resume();
    await t.throwsAsync(stage.settle(slow), { code: 'backup-overtaken' });
    t.deepEqual([await stage.keysById(), await leftovers(stage)], [{ [1 + others]: 30 }, []]);
  });
}

test('a backup that stands still after its manifest leaves the objects that a later one shares', async (t) => {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 300, LONG);
  const { gate, reached, resume } = stopAfterManifest(stage, 1);
  const slow = stage.beginBackup({ target: stage.target(gate) });
  await stage.settle(reached);
  const own = stage.bucket.names('data');
  // Compaction drops the segments of the overwritten keys, so pruning removes some of the objects.
  for (let round = 0; round < 3; round++) await stage.fill(0, 'k', 150, LONG);
  await stage.world.play(stage.world.nowMs + 10_000);
  await stage.backup(KEEP_ONE);
  const shared = own.filter((name) => stage.bucket.objects.has(name));
  t.true(shared.length > 0 && shared.length < own.length, `${shared.length} of ${own.length}`);
  resume();
  await t.throwsAsync(stage.settle(slow), { code: 'backup-overtaken' });
  t.deepEqual([await stage.keysById(), await leftovers(stage)], [{ 2: 300 }, []]);
});

test('pruning that stands still does not take the manifest of a dropped backup for the newest', async (t) => {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 10);
  const before = stopAt((request, name) => request === 'create' && name === manifestName(1));
  const after = stopAfterManifest(stage, 1);
  const slow = stage.beginBackup({
    target: stage.target(async (...request) => {
      await before.gate(...request);
      await after.gate(...request);
    }),
  });
  await stage.settle(before.reached);
  await stage.backup();
  const reading = stopAt((request, name) => request === 'read' && name === manifestName(1));
  const pruning = prune(stage.target(reading.gate), undefined, 0);
  await reading.reached;
  await stage.backup(KEEP_ONE);
  before.resume();
  await stage.settle(after.reached);
  reading.resume();
  await pruning;
  after.resume();
  await t.throwsAsync(stage.settle(slow), { code: 'backup-overtaken' });
  t.deepEqual([await stage.keysById(), await leftovers(stage)], [{ 2: 10 }, []]);
});

test('pruning spares what a running backup has written, and a restore point that is being read', async (t) => {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 10);
  await stage.backup();
  const reading = stopAt((_, name) => name.startsWith('data/'));
  const restore = stage.beginRestore({ target: stage.target(reading.gate), client: undefined });
  await stage.settle(reading.reached);
  await stage.fill(0, 'k', 20);
  await stage.backup({ isFull: true, ...KEEP_ONE });
  const writing = stopAt((request, name) => request === 'create' && name === manifestName(3));
  const backup = stage.beginBackup({ target: stage.target(writing.gate) });
  await stage.settle(writing.reached);
  await prune(stage.target(), { count: 1 }, stage.ports.clock.wallMs());
  reading.resume();
  writing.resume();
  t.is((await stage.settle(restore)).keys, 10);
  await stage.settle(backup);
  await prune(stage.target(), { count: 2 }, stage.ports.clock.wallMs());
  t.deepEqual(await stage.keysById(), { 2: 20, 3: 20 });

  // The hold of a restore that was killed lapses.
  await t.throwsAsync(
    stage.restore({
      at: { id: 2 },
      client: undefined,
      target: stage.target(
        (request, name) => (request === 'remove' || name.startsWith('data/')) && Promise.reject(new Error('killed')),
      ),
    }),
  );
  t.is((await prune(stage.target(), { count: 1 }, stage.ports.clock.wallMs())).left, 2);
  await prune(stage.target(), { count: 1 }, stage.ports.clock.wallMs() + 25 * 3_600_000);
  t.deepEqual(stage.bucket.names('points'), manifestNames(3));
});

test('a restore that begins just as its restore point is pruned can read it, also after further pruning', async (t) => {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 10);
  await stage.backup();
  await stage.backup({ isFull: true });
  const [removing, reading] = [
    stopAt((request) => request === 'remove'),
    stopAt((_, name) => name.startsWith('data/')),
  ];
  const pruning = prune(stage.target(removing.gate), { count: 1 }, 0);
  await removing.reached;
  const restore = stage.beginRestore({ target: stage.target(reading.gate), at: { id: 1 }, client: undefined });
  await stage.settle(reading.reached);
  removing.resume();
  await pruning;
  await prune(stage.target(), { count: 1 }, 0);
  reading.resume();
  t.is((await stage.settle(restore)).keys, 10);
  await prune(stage.target(), { count: 1 }, 0);
  t.deepEqual([stage.bucket.names('points'), await leftovers(stage)], [manifestNames(2), []]);
});

test("a target with another cluster's backups is left as it is", async (t) => {
  const [one, other] = [new BackupStage(1), new BackupStage(2)];
  await one.backup();
  const before = new Map(one.bucket.objects);
  await t.throwsAsync(other.backup({ target: one.target(), ...KEEP_ONE }), { code: 'other-cluster' });
  t.deepEqual(one.bucket.objects, before);
  one.bucket.objects.delete('BACKUP.json');
  await t.throwsAsync(other.backup({ target: one.target(), ...KEEP_ONE }), { code: 'other-cluster' });
});

test('missing and changed objects are named before the first write, and the next backup does not build on a missing one', async (t) => {
  const [stage, fresh] = [new BackupStage(1), new BackupStage(2)];
  await stage.fill(0, 'k', 400, LONG);
  await stage.backup();
  const { objects } = stage.bucket;
  const [changed, missing] = stage.bucket.names('data').slice(-2);
  const sound = objects.get(changed) as Uint8Array;
  objects.set(changed, sound.with(100, ~sound[100]));
  objects.delete(missing);
  const message = new RegExp(`${changed} has changed\n.*${missing} is missing`);
  await t.throwsAsync(fresh.restore({ target: stage.target() }), { code: 'backup-damaged', message });
  t.deepEqual(await fresh.contents(0), {});
  objects.set(changed, sound);
  await stage.backup(KEEP_ONE);
  t.deepEqual(await stage.keysById(), { 2: 400 });
});

test('a damaged manifest is never passed over, and keeps the objects that it may need', async (t) => {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 10);
  await stage.backup();
  await stage.backup({ isFull: true });
  const { objects } = stage.bucket;
  const sound = objects.get(manifestName(2)) as Uint8Array;
  for (const name of manifestNames(2)) objects.set(name, sound.subarray(1));
  await t.throwsAsync(stage.restore({ client: undefined }), { message: /0002.json is damaged.*--at/ });
  await stage.backup({ keep: { count: 2 } });
  objects.set(manifestName(2), sound);
  t.deepEqual(await stage.keysById(), { 1: 10, 2: 10, 3: 10 });

  const { manifest } = JSON.parse(`${Buffer.from(sound)}`);
  objects.set(manifestName(2), encodeManifest({ ...manifest, clusterFormat: 99 }));
  await t.throwsAsync(stage.restore({ at: { id: 2 }, client: undefined }), {
    message: /later version of memdb \(cluster format 99\)/,
  });
});

test('each manifest survives the damage or loss of one copy, and the next backup goes on', async (t) => {
  for (const name of ['BACKUP.json', 'BACKUP.json.copy', ...manifestNames(1)]) {
    for (const [isLost, isSingle] of [false, true].flatMap((one) => [
      [one, false],
      [one, true],
    ])) {
      const stage = new BackupStage();
      const { directory: target } = stage;
      await stage.fill(0, 'k', 10);
      if (isSingle) await stage.settle(takeSingleBackup({ client: stage.db, disk: stage.ports.disk, timeoutMs: 5000 }));
      else await stage.backup({ target });
      const sound = await target.store.read(name);
      if (sound === undefined) continue;
      await stage.settle(isLost ? target.store.remove(name) : target.store.write(name, sound.with(90, sound[90] ^ 1)));
      t.deepEqual(await stage.keysById(target), { 1: 10 });
      const history = await History.read(target);
      await history.verifyCopy((await history.choose(undefined)).id);
      t.deepEqual([...history.damagedCopies.keys()], isLost && name.endsWith('.copy') ? [] : [name]);
      await stage.fill(0, 'k', 11);
      await stage.backup({ target });
      t.deepEqual(await stage.keysById(target), { 1: 10, 2: 11 });
      t.deepEqual((await History.read(target)).warnings, []);
    }
  }
});

test('the late second copy of a manifest does not revive a restore point that was pruned', async (t) => {
  const stage = new BackupStage();
  const { gate, reached, resume } = stopAt((_, name) => name === manifestNames(1)[1]);
  const slow = stage.beginBackup({ target: stage.target(gate) });
  await stage.settle(reached);
  await stage.backup({ isFull: true, ...KEEP_ONE });
  resume();
  await stage.settle(slow);
  t.deepEqual(stage.bucket.names('points'), manifestNames(2));
});

test('a backup names a database that a restore has not finished, displaces no whole one, and counts as none', async (t) => {
  const stage = new BackupStage();
  const { directory: target } = stage;
  const lastBackupAtMs = async () => (await stage.settle(stage.db.admin.status(1))).lastBackupAtMs;
  await stage.fill(0, 'k', 10);
  await stage.fill(18, 'k', 2);
  await stage.backup({ target });
  const wholeAtMs = await lastBackupAtMs();
  await stage.run(18, 'set', RESTORE_MARKER, '');
  const { keys, unfinished } = (await stage.backup({ target })).manifest;
  t.deepEqual([keys, unfinished], [{ 0: 10 }, [18]]);
  for (let round = 0; round < 2; round++) await stage.backup({ target, ...KEEP_ONE });
  t.deepEqual([(await History.read(target)).ids, await lastBackupAtMs()], [[1, 4], wholeAtMs]);
});

test('restore points share objects only if their recipients are equal, and none is taken in the clear by mistake', async (t) => {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 10);
  const isShared = async (...recipients: string[]): Promise<boolean> => {
    const { freshBytes, bytes } = await stage.backup({ encryption: encryptionTo(...recipients), ...KEEP_ONE });
    return freshBytes < bytes;
  };
  await stage.backup();
  t.deepEqual([await isShared('a'), await isShared('a'), await isShared('a', 'b')], [false, true, false]);
  t.regex(stage.warnings.join(), /earlier backups .* are not encrypted/);
  await t.throwsAsync(stage.backup(), { code: 'encryption-needed' });
  await t.throwsAsync(stage.restore({ client: undefined }), { code: 'identity-needed' });
  await t.throwsAsync(stage.restore({ client: undefined, decryption: async () => false }), {
    code: 'wrong-identity',
  });
  const decryption = async (stored: Uint8Array, content: Uint8Array): Promise<boolean> => {
    content.set(await flipped(stored));
    return true;
  };
  t.is((await stage.restore({ client: undefined, decryption })).keys, 10);
});

test('a cluster that encrypts its disks begins plain backups only when asked, and goes on with those that it has', async (t) => {
  const guarded = { guardsEncryptedDisks: true };
  await new BackupStage().backup(guarded);
  const stage = new BackupStage(1, { nodes: 3, encryption: true });
  await stage.fill(0, 'k', 10);
  await t.throwsAsync(stage.backup(guarded), { code: 'encryption-needed', message: /--unencrypted/ });
  t.deepEqual(stage.bucket.names('data'), []);
  await stage.backup({ ...guarded, target: stage.directory, encryption: encryptionTo('a') });
  await stage.backup();
  await stage.backup(guarded);
  t.deepEqual(await stage.keysById(), { 1: 10, 2: 10 });
});

test('many small backups do not cut a segment into ever more objects', async (t) => {
  const stage = new BackupStage();
  for (let round = 0; round < 40; round++) {
    await stage.run(0, 'set', `k${round}`, 'v');
    await stage.backup(KEEP_ONE);
  }
  t.is(stage.bucket.names('data').length, 8);
  t.deepEqual(await stage.keysById(), { 40: 40 });
});

test('a backup outlasts uploads that take longer than a node keeps an idle snapshot', async (t) => {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 600, LONG);
  await stage.backup({
    target: stage.target((request, _, isDone) => request === 'write' && isDone && stage.pause(SNAPSHOT_IDLE_MS + 1000)),
  });
  t.deepEqual(await stage.keysById(), { 1: 600 });
});

test('the nodes remember the last complete backup, also that of a key that may only read, and after a restart', async (t) => {
  const stage = new BackupStage(1, { nodes: 3 });
  const { cluster, world, db } = stage;
  const seconds = () =>
    cluster.names.map((name) => cluster.ports(name).telemetry.metric('last_backup_timestamp_seconds'));
  const client = await stage.restricted({ read: [''] });
  const failing = stage.target((_, name) => name === manifestName(1) && Promise.reject(new Error('full')));
  await t.throwsAsync(stage.backup({ client, target: failing }));
  t.deepEqual(seconds(), [0, 0, 0]);
  const completedMs = Date.parse(`${(await stage.backup({ client })).manifest.completed}`);
  await world.play(world.nowMs + 1000);
  for (const name of cluster.names) cluster.crash(name, { powerLoss: true });
  cluster.start();
  cluster.awaitReady();
  for (const noted of seconds()) t.true(Math.abs(Number(noted) * 1000 - completedMs) < 1000, `${noted}`);
  t.is((await stage.settle(db.admin.status(1))).lastBackupAtMs, Math.round(Number(seconds()[0]) * 1000));
  t.deepEqual(stage.warnings, []);
});
