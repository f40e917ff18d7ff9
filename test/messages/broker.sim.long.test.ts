import test from 'ava';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { simulateRestarts } from '../harness/simulator/scenarios/restarts.js';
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

test('an orderly restart, join or leave closes no subscriber at another node, and loses no message', async (t) => {
  // With the second seed, the gossip of a stop does not reach one node.
  for (const seed of [1, 1573238394]) t.deepEqual((await simulateRestarts({ seed })).broken, []);
});

async function subscriberAt({ world }: RedisStage, channel: string): Promise<RedisConnection> {
  const subscriber = new RedisConnection(world.createPorts(channel), 'n1');
  subscriber.onPush = () => {};
  await world.settle(subscriber.settled, world.nowMs + 1000);
  await world.settle(new Promise((resolve) => subscriber.send([['SUBSCRIBE', channel]], resolve)), world.nowMs + 1000);
  return subscriber;
}

test('an orderly stop does not excuse a later run of that node, which has published without a link and crashed', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  const { world, cluster } = stage;
  const subscriber = await subscriberAt(stage, 'news');
  cluster.shutDown('n3');
  // Another node would relay the message.
  for (const name of ['n2', 'n3', 'n4']) world.cut('n1', name);
  cluster.start(['n3']);
  await world.play(world.nowMs + 100);
  t.deepEqual([await stage.call('n3', ['PUBLISH', 'news', 'missed']), subscriber.isClosed], [[':0\r\n'], false]);
  cluster.crash('n3');
  world.heal();
  cluster.start(['n3']);
  cluster.awaitReady();
  await world.play(world.nowMs + 100);
  t.true(subscriber.isClosed);
});

test('a subscriber of keyspace events outlasts a long absence of another node, during which keys were deleted', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const subscriber = await subscriberAt(stage, '__keyevent@0__:del');
  const keys = Array.from({ length: 50 }, (_, at) => `key${at}`);
  await stage.call('n2', ...keys.map((key) => ['SET', key, '1']));
  for (const awayMs of [70_000, 70_300, 70_600, 71_100, 71_700]) {
    cluster.shutDown('n3');
    await stage.call('n2', ...keys.map((key) => ['SET', key, '1']), ...keys.map((key) => ['DEL', key]));
    await world.play(world.nowMs + awayMs);
    cluster.start(['n3']);
    await world.play(world.nowMs + 10_000);
    t.false(subscriber.isClosed);
  }
});

test('a node that has just started waits only a moment for a frozen peer, which then closes its subscribers', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const subscriber = await subscriberAt(stage, 'news');
  cluster.shutDown('n3');
  world.pause('n1');
  cluster.start(['n3']);
  await stage.until(() => cluster.node('n3').notReadyReason() === undefined);
  const readyMs = world.nowMs;
  t.deepEqual(await stage.call('n3', ['SET', 'key', '1']), ['+OK\r\n']);
  t.true(world.nowMs - readyMs < 100);
  t.deepEqual(await stage.call('n3', ['PUBLISH', 'news', 'missed']), [':0\r\n']);
  t.true(world.nowMs - readyMs < 1600);
  world.resume('n1');
  await stage.until(() => subscriber.isClosed);
});
