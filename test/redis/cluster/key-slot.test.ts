import test from 'ava';
import { slotOfKey } from '../../../src/redis/cluster/key-slot.js';

test('a key has the slot that Redis Cluster gives it', (t) => {
  t.deepEqual(['123456789', 'foo', ''].map(slotOfKey), [0x31c3, 12_182, 0]);
  for (const key of ['{foo}', 'a{foo}b{bar}', '}{foo}']) t.is(slotOfKey(key), 12_182, key);
  t.is(slotOfKey('a{{foo}}'), slotOfKey('{foo'));
  for (const key of ['{}{foo}', '{foo']) t.not(slotOfKey(key), 12_182, key);
});
