import { encodeTopology } from '@memdb/protocol';
import test from 'ava';
import { salvageShortfalls } from '../../src/backup/salvaged-text.js';
import { salvageLogs } from '../../src/backup/take/salvage-logs.js';
import { EPOCH_META } from '../../src/cluster/epochs/epoch-roles.js';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import { segmentPath } from '../../src/storage/log/segment-header.js';
import { IDENTITY_FILE } from '../../src/storage/recovery/identity-file.js';
import { StorageWorld } from '../harness/support/storage-world.js';
import { restoreSingle } from './single-backup.js';

const UUIDS = [1, 2, 3].map((number) => `00000000-0000-4000-8000-00000000000${number}`);
const KEYS = 2000;

test('salvage saves a compacted and compressed log completely, and reports no damage', async (t) => {
  const world = new StorageWorld(1, { compression: true });
  const initialMembers = UUIDS.map((uuid) => ({
    uuid,
    address: `${uuid}:1`,
    http: '',
    zone: '',
    host: uuid,
    weight: 1,
  }));
  const placing = { partitions: 16, replicationFactor: 3 };
  world.store.putMeta(EPOCH_META, encodeTopology(composeFirstEpoch(new Uint8Array(16), initialMembers, placing, 7)));
  for (let round = 1; round <= 2; round++) {
    for (let key = 0; key < KEYS; key++) {
      world.set(`key ${key}`, `round ${round} of the key with the number ${key}. `.repeat(4), round);
      if (key % 50 === 0) world.settle();
    }
  }
  world.delete('key 0', 3);
  world.settle();
  world.run(60_000);
  world.close();
  t.true(world.image.paths().some((path) => path.endsWith('.lz4')));
  const { disk } = world.world.createPorts('n1');
  disk.replace(IDENTITY_FILE, Buffer.from(JSON.stringify({ uuid: UUIDS[0], generation: 1 })));
  const target = world.world.createPorts('backup').disk;
  const options = { sources: [{ directory: 'data', disk }], disk: target, directory: 'left', nowMs: 0 };
  const { manifest, damage } = salvageLogs({ ...options, onProgress: () => {} });
  t.deepEqual(damage, []);
  t.like(manifest.salvaged, { partitions: 16, behind: 16, lost: 0 });
  t.deepEqual(
    manifest.salvaged?.missing.map(({ number }) => number),
    [2, 3],
  );
  const restore = { client: undefined, disk: target, directory: 'left', manifest, existing: 'refuse' as const };
  const bounds = { indexBytesMax: 2 ** 24, nowMs: () => 0, timeoutMs: 1000, onProgress: () => {} };
  t.like(await restoreSingle({ ...restore, ...bounds }), { keys: KEYS - 1, deleted: 1 });
  const salvaged = { missing: [], partitions: 16, behind: 12, lost: 4, damaged: 0 };
  const { shortfalls } = await restoreSingle({ ...restore, ...bounds, manifest: { ...manifest, salvaged } });
  t.regex(shortfalls.join(), /no replica of 4 of the 16 partitions/);

  const lastPath = segmentPath(world.store.appended.segment.id);
  const whole = disk.read(lastPath);
  disk.replace(lastPath, whole.slice().fill(0, world.store.appended.offset));
  const ofEnd = salvageLogs({ ...options, disk: world.world.createPorts('end').disk, onProgress: () => {} });
  t.regex(ofEnd.damage.join(), /^data\/log\/\w+\.seg: all from byte \d+ on is lost: at the last clean stop/);
  disk.replace(lastPath, whole);

  const path = `${world.image.paths().find((one) => one.endsWith('.lz4'))}`;
  disk.replace(path, disk.read(path).fill(0xff, 5000, 6000));
  const other = world.world.createPorts('other').disk;
  const damaged = salvageLogs({ ...options, disk: other, onProgress: () => {} }).manifest;
  const { keys, shortfalls: ofDamage } = await restoreSingle({ ...restore, ...bounds, disk: other, manifest: damaged });
  t.true(keys < KEYS - 1);
  t.regex(ofDamage.join(), /logs were damaged, so keys may be missing or outdated in 16 of the 16 partitions/);
  const ofOlderRelease = { ...salvaged, lost: 0, damaged: 1 };
  t.deepEqual([salvageShortfalls(ofOlderRelease).length, salvageShortfalls({ ...ofOlderRelease, harmed: 0 })], [1, []]);
});
