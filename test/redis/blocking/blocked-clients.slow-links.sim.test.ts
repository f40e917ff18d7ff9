import test from 'ava';
import { keyWithReplicas } from '../../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

test('a waiter gets an element that was pushed before the proposer knew of the wait', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  world.network.link('n1', 'n2').detour(400);
  for (const first of cluster.names) {
    const { key } = keyWithReplicas(cluster, (replicas) => replicas[0] === first, 'jobs');
    const popped = stage.send('n1', [['BLPOP', key, '0']]);
    await world.play(world.nowMs + 100);
    await stage.call('n2', ['RPUSH', key, 'job']);
    await world.play(world.nowMs + 1400);
    t.regex(`${popped}`, /\njob\r/, `the first replica is ${first}`);
  }
});
