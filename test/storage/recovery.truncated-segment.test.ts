import test from 'ava';
import { StorageWorld } from '../harness/support/storage-world.js';

const FILLER = 'x'.repeat(1000);

/**
 * Recovery truncates a segment at the point proven durable and copies the rest. If moved tombstones still counted for
 * the truncated segment, it would seem to have no dead values, and a purged tombstone that hides one would be dropped.
 */
test('a deleted value stays deleted after recovery truncates its segment', (t) => {
  const world = new StorageWorld(1, { partitions: 1 });
  let counter = 1;
  world.set('k', FILLER, counter++);
  for (let index = 0; index < 60; index++) world.set(`stays-${index}`, FILLER, counter++);
  world.settle();
  world.delete('k', counter++);
  for (let round = 0; round < 300; round++) {
    world.set('x', 'short', counter++);
    world.delete('x', counter++);
  }
  world.settle();
  world.crash({ powerLoss: false });
  world.open();
  t.is(world.purge(), 2);
  const before = world.metric('compaction_groups_total');
  world.settle();
  world.run(3000);
  t.true(world.metric('compaction_groups_total') > before);
  t.false(world.find('k'));
  world.crash({ powerLoss: true });
  world.open();
  t.is(world.get('stays-5'), FILLER);
  t.false(world.find('k'), 'a deleted value is back');
});
