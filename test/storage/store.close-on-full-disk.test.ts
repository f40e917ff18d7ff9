import test from 'ava';
import { StorageError } from '../../src/storage/log/storage-error.js';
import { StorageWorld } from '../harness/support/storage-world.js';

/** The store is closed while its first file is being preallocated, and only then is the disk found full. */
test('closing a store completes even if the disk has no space for its first file', (t) => {
  const world = new StorageWorld(1);
  world.set('key', 'value', 1);
  world.settle();
  world.crash({ powerLoss: true });
  world.open();
  world.image.behaviour.capacityBytes = world.image.usedBytes();
  world.store.putMeta('name', new Uint8Array(8));
  world.store.commit();
  const error = world.close();
  t.true(error instanceof StorageError && error.code === 'full');
  world.image.behaviour.capacityBytes = Number.POSITIVE_INFINITY;
  world.open();
  t.is(world.get('key'), 'value');
});
