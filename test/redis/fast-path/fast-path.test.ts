import test, { type ExecutionContext } from 'ava';
import { RealNode } from '../../harness/support/real-node.js';
import { connectionAt } from '../support/connection.js';
import { startCluster } from '../support/node-client.js';

async function started(t: ExecutionContext) {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  return { node, redis: await connectionAt(t, node) };
}

test('pipelined commands in a database above 0 see the same keys as a transaction, and no others', async (t) => {
  const [node] = await startCluster(t, 3);
  const redis = await connectionAt(t, node);
  const long = 'x'.repeat(100_000);
  await redis.ask('SELECT 3');
  t.deepEqual(
    await redis.pipeline(`SET long ${long}`, 'MSET a 1 b 2', 'INCR a', 'SET b 3 NX', 'RPUSH list x y', [
      'SET',
      '',
      'e',
    ]),
    ['+OK', '+OK', 2, null, 2, '+OK'],
  );
  t.deepEqual(await redis.ask(['MGET', 'a', 'list', 'absent', 'b', '', 'long']), ['2', null, null, '2', 'e', long]);
  t.deepEqual(await redis.ask('MULTI', 'GET a', 'EXEC'), ['2']);
  t.deepEqual(await redis.ask('MULTI', 'LRANGE list 0 -1', 'EXEC'), [['x', 'y']]);
  for (const database of [0, 4])
    t.deepEqual(await redis.pipeline(`SELECT ${database}`, 'MGET a b', 'LLEN list'), ['+OK', [null, null], 0]);
});

test('each of many pipelined MGETs gets the values of its own keys', async (t) => {
  const { redis } = await started(t);
  const keys = Array.from({ length: 256 }, (_, at) => `k${at}`);
  await redis.ask(['MSET', ...keys.flatMap((key) => [key, key])]);
  const asked = [keys, keys.slice(7, 9), keys.toReversed(), keys.slice(255)];
  t.deepEqual(await redis.pipeline(...asked.map((some) => ['MGET', ...some])), asked);
});

test('pipelined pushes to one list share their records, also on a single node without a disk', async (t) => {
  const { node, redis } = await started(t);
  const before = Number(node.node.store?.lastLsn);
  const lengths = await redis.pipeline(...Array.from({ length: 100 }, () => 'LPUSH list x'));
  t.deepEqual(
    lengths,
    Array.from({ length: 100 }, (_, at) => at + 1),
  );
  t.true(Number(node.node.store?.lastLsn) - before < 20);
});
