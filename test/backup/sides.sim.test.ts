import test from 'ava';
import { decodeManifest, encodeManifest } from '../../src/backup/backup-manifest.js';
import { History } from '../../src/backup/history/history.js';
import { prune } from '../../src/backup/history/prune.js';
import { manifestNames, type RestorePoint } from '../../src/backup/history/restore-point.js';
import { sideOf } from '../../src/backup/history/sides.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import { promotedTopology } from '../../src/cluster/reconfiguration/promotion.js';
import { restoreMarginOf } from '../../src/migrate/target/raise-stamps.js';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { testUuid } from '../harness/support/test-keys.js';
import { BackupStage } from './backup-stage.js';

test('the old side of a promotion adds no backup to those of the promoted one, and prunes none', async (t) => {
  const stage = new BackupStage(1, { nodes: 3 });
  const { cluster, world } = stage;
  await stage.backup();
  for (const name of ['n1', 'n2']) for (const other of ['n3', 'operator']) world.cut(name, other);
  world.cut('home', 'n3');
  await world.play(world.nowMs + 3000);
  cluster.node('n3').reconfigurer?.promote({ epoch: 1, lost: [1, 2], acceptsEmpty: false });
  await world.play(world.nowMs + 5000);
  await stage.fill(0, 'new', 3);
  const client = libraryClient(cluster, world.createPorts('home'), {});
  await stage.settle(client.ready());
  for (const options of [{ keep: { count: 1 } }, { target: stage.directory }]) {
    await stage.backup({ ...options, keep: undefined });
    await t.throwsAsync(stage.backup({ ...options, client }), { code: 'old-side', message: /name another target/ });
  }
  t.deepEqual(await stage.keysById(), { 1: 0, 2: 3 });
  t.deepEqual(await stage.keysById(stage.directory), { 1: 3 });
});

test('a restore point that an older release took from the old side is marked, passed over, and displaces none', async (t) => {
  const stage = new BackupStage();
  for (let count = 0; count < 4; count++) await stage.backup();
  const points = [1, 2 ** 21, 1, 2].map((epoch, at) => {
    const names = manifestNames(at + 1);
    const point = { ...(decodeManifest(stage.bucket.objects.get(names[0]) as Uint8Array, '') as RestorePoint), epoch };
    for (const name of names) stage.bucket.objects.set(name, encodeManifest(point));
    return point;
  });
  t.deepEqual(
    points.map((point) => sideOf(point, points)),
    [null, 'promoted', 'old', 'old'],
  );
  const history = await History.read(stage.target());
  for (const choice of [undefined, { atMs: 2 ** 50 }]) t.is((await history.choose(choice)).id, 2);
  t.is((await history.choose({ id: 4 })).id, 4);
  t.deepEqual((await prune(stage.target(), { count: 1 }, 0)).removed, [1, 3]);
});

test('the margin of a restore covers two promotions, also by nodes with high numbers', (t) => {
  const members = [1, 2, 3].map((at) => ({
    uuid: testUuid(at),
    address: '',
    http: '',
    zone: '',
    host: `${at}`,
    weight: 1,
  }));
  const first = composeFirstEpoch(new Uint8Array(16), members, { partitions: 4, replicationFactor: 3 }, 0);
  for (const highest of [3, 255, 1024]) {
    const saved = 5 * 2 ** 40;
    let counter = saved;
    for (const self of [highest, highest + 150])
      counter = promotedTopology(first, [1, 2], { self, counter, addressOf: () => '' }).promotion?.counter ?? 0;
    t.true(counter + 2 ** 40 <= saved + restoreMarginOf(highest) && counter > saved + 6 * 2 ** 40);
  }
});
