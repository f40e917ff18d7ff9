import test from 'ava';
import { keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a collection stays with its proposer after a Prepare, since the preferred replica may lack its pages', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { cluster } = stage;
  const [preferred, proposer, other] = cluster.names;
  const { key, hash, view, bytes } = keyWithReplicas(cluster, ([first]) => first === preferred);
  await stage.call(proposer, ['LPUSH', key, 'a']);
  cluster.shutDown(proposer);
  cluster.start([proposer]);
  cluster.awaitReady();
  await stage.until(() => cluster.node(proposer).replication?.health.isSteady(cluster.node(proposer).number) === true);
  // After a restart, a proposer begins with a Prepare.
  t.deepEqual(await stage.call(proposer, ['LPUSH', key, 'b']), [':2\r\n']);
  t.deepEqual(await stage.call(other, ['LPUSH', key, 'c']), [':3\r\n']);
  const state = cluster.node(proposer).store?.serial.read(0, hash, view, 0, bytes.length);
  t.is(state?.accepted.node, cluster.node(proposer).number);
});
