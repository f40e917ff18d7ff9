import { partitionOfHash } from '@memdb/protocol';
import test from 'ava';
import type { Disk } from '../../src/ports/disk.js';
import type { LogSnapshot } from '../../src/storage/log/log-snapshot.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { StorageModel } from '../harness/support/storage-model.js';
import { StorageWorld } from '../harness/support/storage-world.js';

/** `MEMDB_PURGE_SEEDS` for more runs, `MEMDB_PURGE_SEED` for one. */
const SEEDS = Number(process.env.MEMDB_PURGE_SEEDS ?? 25);
const FIRST_SEED = Number(process.env.MEMDB_PURGE_SEED ?? 100);
const STEPS = 500;
const PARTITIONS = 4;

/** Delays some writes, so that compacted segments and manifests reach the disk in any order. */
function withLateFiles(disk: Disk, random: SimRandom): Disk {
  const replaceLater = disk.replaceLater.bind(disk);
  disk.replaceLater = (path, bytes, done) => {
    let waits = random.chance(0.3) ? random.below(1000) : 0;
    const next = (): void => {
      if (waits-- > 0) disk.readLater(path, 0, 0, next);
      else replaceLater(path, bytes, done);
    };
    next();
  };
  return disk;
}

/** Purges, compaction, snapshots and crashes at once; returns how many deletions were purged. */
function run(seed: number): number {
  const random = new SimRandom(seed);
  const durability = random.pick(['sync', 'interval'] as const);
  const world = new StorageWorld(seed, { partitions: PARTITIONS, durability, syncIntervalMs: 20 });
  world.close();
  world.wrapDisk = (disk) => withLateFiles(disk, random);
  world.open();
  const model = new StorageModel();
  const snapshots: LogSnapshot[] = [];
  let counter = 0;
  let purged = 0;
  const write = (): void => {
    const key = `key ${random.below(random.pick([12, 60]))}`;
    counter++;
    const value = random.chance(0.25) ? undefined : `${counter} `.repeat(random.pick([1, 100, 800]));
    const lsn = value === undefined ? world.delete(key, counter) : world.set(key, value, counter);
    model.add({ lsn, key, value, counter });
  };
  for (let step = 0; step < STEPS; step++) {
    const dice = random.below(100);
    if (dice < 55) for (let count = random.pick([1, 1, 5]); count > 0; count--) write();
    else if (dice < 68) world.store.commit();
    else if (dice < 76) {
      const partition = partitionOfHash(world.hashOf(`key ${random.below(60)}`), PARTITIONS);
      purged += world.purge({ partition, keptLsn: world.store.syncedLsn });
    } else if (dice < 78) {
      const snapshot = world.store.snapshot();
      if (snapshot !== undefined) snapshots.push(snapshot);
    } else if (dice < 81) snapshots.shift()?.release();
    else if (dice < 98) world.run(random.below(random.pick([5, 60, 800])));
    else {
      world.crash({ powerLoss: random.chance(0.6) });
      snapshots.length = 0;
      world.open();
      model.cut(world.store.lastLsn);
      model.check(world);
    }
  }
  return purged;
}

test('purged keys stay deleted through compactions, snapshots and crashes', (t) => {
  let purged = 0;
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    try {
      purged += run(seed);
    } catch (error) {
      const repeat = `MEMDB_PURGE_SEED=${seed} MEMDB_PURGE_SEEDS=1 npx ava dist/test/storage/purge.restart.test.js`;
      throw new Error(`seed ${seed}; to repeat: ${repeat}`, { cause: error });
    }
  }
  t.true(purged > 10 * SEEDS, `only ${purged} deletions were purged`);
});
