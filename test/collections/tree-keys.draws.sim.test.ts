import test from 'ava';
import { loneNode } from '../redis/support/lone-node.js';

test('in format 4, RANDOMKEY draws each key of an atomic database, and no deleted one', async (t) => {
  const ask = loneNode(4);
  await ask('SELECT 16', 'MSET a 1 b 1 c 1', 'DEL b');
  const drawn = new Set<string>();
  for (let draws = 0; draws < 30; draws++) drawn.add(await ask('RANDOMKEY'));
  t.deepEqual([...drawn].sort(), ['a', 'c']);
});
