import { ScannedKind, textBytes } from '@memdb/protocol';
import test from 'ava';
import { ScanValues } from '../../src/keys/scan-values.js';
import { StorageWorld } from '../harness/support/storage-world.js';

test('a value that is evicted after the replicas have listed it is not given as an empty string', (t) => {
  const world = new StorageWorld(1, { durability: 'none' });
  const kindNow = (): number => {
    const values = new ScanValues(world.store);
    values.add({ key: textBytes('k'), absent: false, serial: false, stamp: { counter: 7, node: 1 } });
    return values.bytes[0];
  };
  world.set('k', 'v', 7);
  t.is(kindNow(), ScannedKind.string);
  world.delete('k', 7);
  t.is(kindNow(), ScannedKind.unread);
});
