import test from 'ava';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { storeOf } from '../harness/simulator/world/sim-anti-entropy.js';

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

/** A connection that has sent these commands, and the pushes that it gets afterwards. */
async function listening(stage: RedisStage, node: string, ...commands: string[][]) {
  const connection = new RedisConnection(stage.world.createPorts('listener'), node);
  await stage.until(() => connection.isReady);
  const pushes: string[] = [];
  connection.onPush = (push) => pushes.push(push);
  connection.send(commands, () => {});
  await stage.until(() => connection.pending === 0);
  return { connection, pushes };
}

/** The proposer of database 16 is n1. */
async function subscribedInDatabase16(node: string) {
  const stage = new RedisStage({ nodes: 3 });
  await stage.call('n1', ['SELECT', '16'], ['SET', 'first', '1']);
  return { stage, ...(await listening(stage, node, ['SUBSCRIBE', '__keyevent@16__:set'])) };
}

test('a subscriber is disconnected if the proposer dies before it has announced a write', async (t) => {
  const outcomes = new Set<string>();
  for (const afterMs of [0, 0.5, 1, 2, 4, 20]) {
    const { stage, connection, pushes } = await subscribedInDatabase16('n2');
    stage.send('n1', [['SET', 'k', '1']]);
    await stage.world.play(stage.world.nowMs + afterMs);
    stage.cluster.crash('n1');
    const [, exists] = await stage.call('n3', ['SELECT', '16'], ['EXISTS', 'k']);
    await stage.world.play(stage.world.nowMs + 3000);
    outcomes.add(`${exists?.trim()} ${pushes.length} ${connection.isClosed ? 'closed' : 'open'}`);
  }
  t.deepEqual([...outcomes].sort(), [':0 0 open', ':1 0 closed', ':1 1 open']);
});

test('a subscriber hears nothing of a write that its proposer has given up', async (t) => {
  const { stage, pushes } = await subscribedInDatabase16('n1');
  for (const other of ['n2', 'n3']) stage.world.cut('n1', other);
  stage.send('n1', [['SET', 'k', '1']]);
  await stage.world.play(stage.world.nowMs + 10_000);
  t.deepEqual(await stage.call('n2', ['SELECT', '16'], ['EXISTS', 'k']), ['+OK\r\n', ':0\r\n']);
  t.deepEqual(pushes, []);
});

test('a tracking client is told of the expiry of a value before any replica has deleted it', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  // In a large store, the search for expired values takes seconds.
  for (const name of stage.cluster.names) storeOf(stage.cluster, name).expired.scanForExpired = () => [];
  await stage.call('n1', ['SET', 'k', '1', 'PX', '3000']);
  const expiresMs = stage.world.nowMs + 3000;
  await stage.world.play(expiresMs - 1000);
  const { pushes } = await listening(stage, 'n2', ['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON'], ['GET', 'k']);
  await stage.world.play(expiresMs - 100);
  t.is(pushes.length, 0);
  await stage.world.play(expiresMs + 100);
  t.deepEqual(pushes, ['>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n']);
});
