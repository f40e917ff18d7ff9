import test from 'ava';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

async function subscriberAtN1(stage: RedisStage): Promise<RedisConnection> {
  const subscriber = new RedisConnection(stage.world.createPorts('subscriber'), 'n1');
  await stage.until(() => subscriber.isReady);
  subscriber.send([['SUBSCRIBE', 'news']], () => {});
  await stage.until(() => subscriber.pending === 0);
  return subscriber;
}

test('an orderly stop does not excuse what the next run publishes before its link is up', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  const { world, cluster } = stage;
  const subscriber = await subscriberAtN1(stage);
  cluster.shutDown('n3');
  // Another node would relay the message.
  for (const name of ['n2', 'n3', 'n4']) world.cut('n1', name);
  cluster.start(['n3']);
  await world.play(world.nowMs + 100);
  t.deepEqual([await stage.call('n3', ['PUBLISH', 'news', 'missed']), subscriber.isClosed], [[':0\r\n'], false]);
  world.heal();
  cluster.awaitReady();
  await world.play(world.nowMs + 1000);
  t.true(subscriber.isClosed);
});

test('an orderly stop that is known only from gossip closes a subscriber that has missed a message', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  const { world, cluster } = stage;
  await world.play(world.nowMs + 100);
  world.cut('n1', 'n3');
  world.reset('n1', 'n3');
  await world.play(world.nowMs + 500);
  const subscriber = await subscriberAtN1(stage);
  t.deepEqual([await stage.call('n3', ['PUBLISH', 'news', 'missed']), subscriber.isClosed], [[':0\r\n'], false]);
  cluster.shutDown('n3');
  await world.play(world.nowMs + 2000);
  t.true(subscriber.isClosed);
});
