import test from 'ava';
import { proposalOf } from '../harness/support/serial-states.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const FILLER = 'x'.repeat(1000);

/**
 * The trace of docs/design/replication.md#purged-tombstones-stay-in-the-log: a dead version of `k` is in a segment
 * that stays, and the version that hides it in one that is compacted away. `hide` appends the latter.
 */
function compactedBehind(seed: number, hide: (world: StorageWorld, counter: number) => void): StorageWorld {
  const world = new StorageWorld(seed, { partitions: 1 });
  let counter = 1;
  const put = (key: string): number => world.set(key, FILLER, counter++);
  put('k');
  // The first segment stays: nearly all of it is live.
  for (let index = 0; index < 125; index++) put(`stays-${index}`);
  for (let index = 0; index < 100; index++) put(`moves-${index}`);
  hide(world, counter++);
  world.settle();
  world.purge({ cutoffMs: 5000 });
  const before = world.metric('compaction_groups_total');
  for (let round = 0; round < 6; round++) {
    for (let index = 0; index < 100; index++) put(`moves-${index}`);
    world.settle();
    world.run(2000);
  }
  if (world.metric('compaction_groups_total') === before) throw new Error('nothing was compacted');
  return world;
}

test('a purged tombstone still hides versions in older segments after compaction', (t) => {
  const world = compactedBehind(1, (store, counter) => store.delete('k', counter));
  t.false(world.find('k'));
  for (const powerLoss of [true, false]) {
    world.crash({ powerLoss });
    world.open();
    t.false(world.find('k'));
    t.is(world.get('stays-5'), FILLER);
  }
});

test('a purged expired value still hides versions in older segments after compaction', (t) => {
  const world = compactedBehind(2, (store, counter) => store.set('k', 'expired', counter, 1, 4000));
  t.false(world.find('k'));
  for (const powerLoss of [true, false]) {
    world.crash({ powerLoss });
    world.open();
    t.false(world.find('k'), 'the version of the first segment is back');
    t.is(world.get('stays-5'), FILLER);
  }
});

test('a purged serial state, deleted or expired, still hides older versions after compaction', (t) => {
  for (const [value, expiresAtMs] of [
    [undefined, 0],
    ['expired', 4000],
  ] as const) {
    const world = compactedBehind(3, (store, counter) => {
      store.takeState('k', { ...proposalOf({ counter, node: 1, generation: 1 }, value), expiresAtMs }, 'relay');
    });
    t.false(world.find('k'));
    world.crash({ powerLoss: true });
    world.open();
    t.false(world.find('k'), 'the version of the first segment is back');
  }
});
