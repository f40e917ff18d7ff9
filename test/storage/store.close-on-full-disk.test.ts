import test from 'ava';
import { StorageError } from '../../src/storage/log/storage-error.js';
import { StorageWorld } from '../harness/support/storage-world.js';

/** The first file was still being made when the store was closed: nobody noticed that there was no room for it. */
test('a store that is closed before its first file turns out to have no room is closed', (t) => {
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
