import test from 'ava';
import { loneNode } from './support/lone-node.js';

test('in format 3, RENAME moves a key with its expiry, and RENAMENX spares a key that exists', async (t) => {
  const ask = loneNode(3);
  t.is(await ask('SET a 1 EX 100', 'SET b 2', 'RENAMENX a b'), '0');
  t.is(await ask('MGET a b'), '1,2');
  t.is(await ask('RENAME a b', 'MGET a b'), ',1');
  t.is(await ask('TTL b'), '100');
  t.regex(await ask('RENAME a b'), /no such key/);
});
