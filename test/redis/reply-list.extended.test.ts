import test from 'ava';
import { connectionAt } from './support/connection.js';
import { startCluster } from './support/node-client.js';

test('a list of 33 MiB is not returned in one reply, and a pop of all of it takes nothing', async (t) => {
  const [node] = await startCluster(t, 1);
  const client = await connectionAt(t, node);
  for (let count = 0; count < 33; count++) await client.ask(['RPUSH', 'long', 'x'.repeat(2 ** 20)]);
  t.regex(`${await client.ask('LRANGE long 0 -1')}`, /use LRANGE with a shorter range$/);
  t.regex(`${await client.ask('LPOP long 33')}`, /nothing was changed; pop fewer elements$/);
  t.deepEqual(await client.pipeline('LLEN long', 'LTRIM long 1 0', 'EXISTS long'), [33, '+OK', 0]);
});
