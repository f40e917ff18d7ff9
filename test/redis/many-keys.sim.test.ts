import test from 'ava';
import { loneNode } from './support/lone-node.js';

test('an MGET that is planned over several turns keeps the order of its keys', async (t) => {
  const ask = loneNode();
  const keys = Array.from({ length: 16_400 }, (_, at) => 'abc'[at % 3]);
  t.is(await ask('MSET a A b B c C', `MGET ${keys.join(' ')}`), keys.join().toUpperCase());
});
