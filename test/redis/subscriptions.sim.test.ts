import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a node that does not serve yet confirms no subscription to the events of an atomic database', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { cluster, world } = stage;
  for (const name of cluster.names) cluster.crash(name);
  cluster.start(['n1']);
  await world.play(world.nowMs + 500);
  t.regex(`${await stage.call('n1', ['PSUBSCRIBE', '__keyspace@16__:*'])}`, /^-LOADING/);
  cluster.start(['n2', 'n3']);
  cluster.awaitReady();
  t.regex(`${await stage.call('n1', ['PSUBSCRIBE', '__keyspace@16__:*'])}`, /psubscribe/);
});
