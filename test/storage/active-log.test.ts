import test from 'ava';
import { SMALL_SEGMENT_BYTES, StorageWorld } from '../harness/support/storage-world.js';

test('a log is recovered when its first append after a clean stop rolls over to a new segment', (t) => {
  const world = new StorageWorld(1);
  const large = 'x'.repeat(SMALL_SEGMENT_BYTES / 3);
  world.set('first', large, 1);
  world.set('second', large, 2);
  world.settle();
  world.close();
  world.open();
  // It does not fit after the others, so no record overwrites the closing header.
  world.set('third', large, 3);
  world.settle();
  for (const end of [() => world.crash({ powerLoss: true }), () => world.close()]) {
    end();
    world.open();
    for (const key of ['first', 'second', 'third']) t.is(world.get(key), large);
  }
});
