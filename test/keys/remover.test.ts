import test from 'ava';
import { Remover, type RemoverOptions } from '../../src/keys/remover.js';
import { StorageWorld } from '../harness/support/storage-world.js';

test('an eviction does not hide the next write to its key, which was still on its way', (t) => {
  const world = new StorageWorld(1, { durability: 'none' });
  const { store } = world;
  const sets = { partitions: 16, preference: () => [2], ofHash: () => ({ members: [2] }) };
  const remover = new Remover({ self: 2, store, sets } as unknown as RemoverOptions);
  world.set('key', 'evicted', 10, 2);
  t.is(remover.remove(store.appended.segment, store.appended.offset, world.hashOf('key')), 'removed');
  t.is(world.get('key'), undefined);
  world.set('key', 'next', 11, 1);
  t.is(world.get('key'), 'next');
});
