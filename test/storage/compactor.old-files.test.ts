import test from 'ava';
import { type Disk, DiskError } from '../../src/ports/disk.js';
import { COMPACTED_ID_FIRST, segmentPath } from '../../src/storage/log/segment-header.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const FILLER = 'x'.repeat(1000);

/** The disk never has space for the first compacted segment, which is larger than the later ones. */
function failingFirstOutput(disk: Disk): Disk {
  const replaceLater = disk.replaceLater.bind(disk);
  disk.replaceLater = (path, bytes, done) => {
    if (path !== segmentPath(COMPACTED_ID_FIRST)) replaceLater(path, bytes, done);
    else disk.readLater(path, 0, 0, () => done(new DiskError('full', path, 'no room')));
  };
  return disk;
}

/**
 * A dead value is in a segment that was compacted. The output is not on disk yet, so recovery still reads the old file.
 * The purged tombstone that hides the value is in another segment, and must not be dropped meanwhile.
 */
test('compaction keeps a purged tombstone until the older segments are gone from disk, not just from memory', (t) => {
  const world = new StorageWorld(1, { partitions: 1 });
  world.close();
  world.wrapDisk = failingFirstOutput;
  world.open();
  let counter = 1;
  const put = (prefix: string, count: number): void => {
    for (let index = 0; index < count; index++) world.set(`${prefix}-${index}`, FILLER, counter++);
  };
  world.set('k', FILLER, counter++);
  put('first', 100);
  put('stays', 170);
  world.delete('k', counter++);
  put('third', 80);
  put('stays-too', 170);
  world.settle();
  t.is(world.purge(), 1);
  for (const prefix of ['first', 'third']) {
    put(prefix, 80);
    world.settle();
    world.run(3000);
  }
  t.is(world.metric('compaction_groups_total'), 2);
  t.false(world.find('k'));
  world.crash({ powerLoss: true });
  world.open();
  t.is(world.get('stays-5'), FILLER);
  t.false(world.find('k'), 'a deleted value is back');
});
