import test from 'ava';
import { keyWithReplicas } from '../../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

test('a proposer that has missed the pages of a collection fetches them before it runs a command', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { cluster } = stage;
  const { key } = keyWithReplicas(cluster, (replicas) => `${replicas}` === 'n3,n1,n2');
  const elements = Array.from({ length: 200 }, (_, at) => `${at}`.padEnd(100, '.'));
  cluster.shutDown('n3');
  t.deepEqual(await stage.call('n1', ['RPUSH', key, ...elements]), [':200\r\n']);
  cluster.crash('n1');
  cluster.start(['n3']);
  cluster.awaitReady(['n3']);
  t.deepEqual(await stage.call('n3', ['LPOP', key]), [`$100\r\n${elements[0]}\r\n`]);
  t.deepEqual([...cluster.fatal], []);
});
