import test from 'ava';
import { startNodeClient } from '../../support/node-client.js';

test('an MGET that repeats the key of a large value is refused once its replies exceed the memory limit', async (t) => {
  const client = await startNodeClient(t);
  await client.send([['set', 'k', 'x'.repeat(2 ** 20)]]);
  const [refusal] = await client.send([['mget', ...Array(2000).fill('k')]]);
  t.regex(refusal.slice(0, 100), /^-ERR the reply would exceed .*; ask for fewer keys/);
  t.deepEqual(await client.send([['strlen', 'k']]), [`:${2 ** 20}\r\n`]);
});
