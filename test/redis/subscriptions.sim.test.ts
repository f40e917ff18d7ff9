import test from 'ava';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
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

test('a confirmed subscriber hears the next message, though its subscription has travelled slowly', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  await stage.call('n2', ['PUBLISH', 'news', 'unheard']);
  const subscriber = new RedisConnection(stage.world.createPorts('subscriber'), 'n1');
  await stage.until(() => subscriber.isReady);
  let [isConfirmed, isHeard] = [false, false];
  subscriber.onPush = () => {
    isHeard = true;
  };
  // A subscription would not wait for a peer that is so slow that it counts as silent.
  stage.world.network.link('n1', 'n2').detour(20);
  subscriber.send([['SUBSCRIBE', 'news']], () => {
    isConfirmed = true;
  });
  await stage.until(() => isConfirmed);
  await stage.call('n2', ['PUBLISH', 'news', 'heard']);
  await stage.world.play(stage.world.nowMs + 100);
  t.true(isHeard);
});
