import test from 'ava';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';

/** A subscriber at n1 misses a message that n3 publishes while those two have no link. Then n3 dies. */
async function missedMessage(): Promise<{ readonly stage: RedisStage; readonly subscriber: RedisConnection }> {
  const stage = new RedisStage({ nodes: 4 });
  const { world, cluster } = stage;
  world.cut('n1', 'n3');
  world.reset('n1', 'n3');
  await world.play(world.nowMs + 500);
  const subscriber = new RedisConnection(world.createPorts('subscriber'), 'n1');
  await stage.until(() => subscriber.isReady);
  subscriber.send([['SUBSCRIBE', 'news']], () => {});
  await stage.until(() => subscriber.pending === 0);
  const [reply] = await stage.call('n3', ['PUBLISH', 'news', 'missed']);
  if (reply !== ':0\r\n' || subscriber.isClosed) throw new Error(`the message was not missed: ${reply}`);
  cluster.crash('n3');
  return { stage, subscriber };
}

test('a subscriber that has missed a message is closed when its publishing node returns from a restart', async (t) => {
  const { stage, subscriber } = await missedMessage();
  stage.world.heal();
  stage.cluster.start(['n3']);
  stage.cluster.awaitReady();
  await stage.world.play(stage.world.nowMs + 100);
  t.true(subscriber.isClosed);
});

test('a subscriber that has missed a message is closed when its publishing node is removed', async (t) => {
  const { stage, subscriber } = await missedMessage();
  const reconfiguration = new SimReconfiguration(stage.cluster);
  const others = ['n1', 'n2', 'n4'];
  reconfiguration.begin('n1', [reconfiguration.removeOf('n3')], others);
  reconfiguration.awaitComplete(others);
  reconfiguration.commit('n1', others);
  await stage.world.play(stage.world.nowMs + 100);
  t.true(subscriber.isClosed);
});
