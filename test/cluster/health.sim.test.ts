import test from 'ava';
import { keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a proposer that answers a node, but reaches no other replica, gets no more writes from it', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  const { world, cluster } = stage;
  const { key } = keyWithReplicas(cluster, (replicas) => replicas[0] === 'n1' && !replicas.includes('n4'));
  t.deepEqual(await stage.call('n4', ['INCR', key]), [':1\r\n']);
  for (const name of ['n2', 'n3']) world.cut('n1', name);
  // This write lets the proposer notice the cuts.
  await stage.call('n1', ['SET', key, '1', 'XX']);
  await world.play(world.nowMs + 3000);
  const begunMs = world.nowMs;
  t.deepEqual(await stage.call('n4', ['INCR', key]), [':2\r\n']);
  t.true(world.nowMs - begunMs < 100, `${world.nowMs - begunMs} ms`);
});
