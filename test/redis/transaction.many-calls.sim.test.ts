import test from 'ava';
import { loneNode } from './support/lone-node.js';

test('a transaction that is planned over several turns answers each of its commands in order', async (t) => {
  const numbers = Array.from({ length: 8200 }, (_, at) => at);
  t.is(await loneNode()('MULTI', 'INCR n', ...numbers.map((one) => `ECHO ${one}`), 'INCR n', 'EXEC'), `1,${numbers},2`);
});
