import test from 'ava';
import { LocalClient } from '../../src/server/local-client.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

/** The proposer of database 16 is n1. */
async function stageInDatabase16(): Promise<RedisStage> {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  await stage.call('n1', ['SELECT', '16'], ['SET', 'count', '0']);
  await stage.world.play(stage.world.nowMs + 100);
  return stage;
}

test('a write whose frame has timed out is in doubt, and is not sent again', async (t) => {
  const stage = await stageInDatabase16();
  const { world, cluster } = stage;
  const { keys } = cluster.node('n1').replication ?? t.fail();
  // Only the first frame is short of time, so the cluster would take another one.
  keys.runSerially = (operation, ...rest) => {
    Reflect.deleteProperty(keys, 'runSerially');
    Object.assign(operation, { deadlineMs: world.clock('n1').monotonicMs() + 20, isPatient: false });
    keys.runSerially(operation, ...rest);
  };
  for (const name of cluster.names) Object.assign(world.disk(name).behaviour, { syncMsMin: 300, syncMsMax: 300 });
  const replies = await stage.call('n1', ['INCR', 'count']);
  await world.play(world.nowMs + 1000);
  t.regex(`${await stage.call('n1', ['GET', 'count'])}`, /^\$1\r\n[01]\r\n$/);
  t.regex(`${replies}`, /^-INDOUBT/);
});

test('WATCH notices the write of another connection that has gathered in the same frame', async (t) => {
  const stage = await stageInDatabase16();
  const { world } = stage;
  const connections = Array.from({ length: 4 }, (_, at) => `n2 ${at}`);
  const [watcher, other, ...early] = connections;
  // A pipeline that arrives in pieces travels in several frames.
  Object.assign(world.network.behaviour, { splitChance: 0, retainChance: 0 });
  for (const connection of connections) await stage.call(connection, ['SELECT', '16']);
  world.network.link('n2', 'n1').detour(5);
  for (let round = 0; round < 10; round++) {
    // These take the frames that leave at once.
    for (const connection of early) {
      stage.send(connection, [['INCR', 'count']]);
      await world.play(world.nowMs + 0.3);
    }
    const watched = stage.send(watcher, [
      ['SET', 'k', 'own'],
      ['WATCH', 'k'],
    ]);
    const written = stage.send(other, [['SET', 'k', 'other']]);
    await stage.until(() => watched.length + written.length === 3);
    const [, , executed] = await stage.call(watcher, ['MULTI'], ['GET', 'k'], ['EXEC']);
    t.true(executed === '*-1\r\n' || executed === '*1\r\n$3\r\nown\r\n', executed);
  }
});

test.serial('each command gets its own reply although a later frame is answered first', async (t) => {
  const stage = await stageInDatabase16();
  const { world } = stage;
  await stage.call('n2', ['SELECT', '16']);
  world.network.link('n1', 'n2').detour(10);
  const { execute } = LocalClient.prototype;
  t.teardown(() => Object.assign(LocalClient.prototype, { execute }));
  let answers = 0;
  let late: (() => void) | undefined;
  LocalClient.prototype.execute = function (key, commands, isWrite, decode, { resolve, reject }) {
    const swap: typeof resolve = (replies) => {
      // By the fifth frame the connection uses batons.
      if (++answers === 5) late = resolve.bind(undefined, structuredClone(replies));
      else resolve(replies);
      if (answers === 6) late?.();
    };
    Reflect.apply(execute, this, [key, commands, isWrite, decode, { resolve: swap, reject }]);
  };
  const sent: (string | undefined)[][] = [];
  while (sent.length < 30) {
    sent.push(stage.send('n2', [['INCR', 'count']]));
    await world.play(world.nowMs + 2.5);
  }
  await stage.until(() => sent.flat().length === sent.length);
  t.true(answers > 6);
  t.deepEqual(
    sent.flat(),
    sent.map((_, at) => `:${at + 1}\r\n`),
  );
});
