import test from 'ava';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

test('a proposer that has died and returns leaves a busy atomic database to its successor', async (t) => {
  for (const [dying, other] of [
    ['n1', 'n2'],
    ['n2', 'n3'],
    ['n3', 'n1'],
  ]) {
    const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
    const { cluster, world } = stage;
    let count = 0;
    const countFor = async (node: string, ms: number): Promise<void> => {
      for (const endMs = world.nowMs + ms; world.nowMs < endMs; await world.play(world.nowMs + 100))
        t.deepEqual(await stage.call(node, ['INCR', 'count']), [`:${++count}\r\n`]);
    };
    for (const node of [dying, other]) await stage.call(node, ['SELECT', '16']);
    await countFor(dying, 200);
    cluster.crash(dying, { powerLoss: false });
    await countFor(other, 500);
    cluster.start([dying]);
    world.runUntil(() => cluster.node(dying).replication !== undefined, world.nowMs + 5000);
    const coordinator = cluster.node(dying).replication?.serial.coordinator;
    const begin = coordinator?.begin.bind(coordinator);
    let phases = 0;
    if (coordinator !== undefined && begin !== undefined)
      coordinator.begin = (driver) => void (++phases && begin(driver));
    for (const peer of cluster.names) if (peer !== dying) world.network.link(peer, dying).detour(100);
    await countFor(other, 4000);
    t.deepEqual([cluster.node(dying).notReadyReason(), phases], [undefined, 0], dying);
  }
});

test('a key comes to rest after its journal was replaced by a small collection', async (t) => {
  const stage = new RedisStage({ nodes: 1, replicationFactor: 1, hasUsualFuel: true });
  const { cluster, world } = stage;
  for (let round = 0; round < 4; round++) await stage.call('n1', ['RPUSH', 'list', ...Array(20).fill('x'.repeat(200))]);
  await stage.call('n1', ['SET', 'list', 'text', 'XX'], ['GETDEL', 'list'], ['RPUSH', 'list', 'small']);
  const lsnAfter = async (ms: number) => world.play(world.nowMs + ms).then(() => cluster.node('n1').store?.lastLsn);
  t.is(await lsnAfter(5000), await lsnAfter(1000));
});

for (const command of ['SET key#', 'HSET hash field#', 'RPUSH list#']) {
  test(`a checkpoint of long values ends, although those of one leaf exceed a segment: ${command}`, async (t) => {
    const stage = new RedisStage({ nodes: 3, hasUsualFuel: true, segmentBytes: 2 ** 18, valueBytesMax: 2 ** 16 });
    const { cluster, world } = stage;
    await stage.call('n1', ['SELECT', '16']);
    for (let at = 0; at < 40; at++)
      await stage.call('n1', [...command.replace('#', `${at}`).split(' '), 'x'.repeat(60_000)]);
    await world.play(world.nowMs + 8000);
    const { journals } = cluster.node('n1').replication?.serial.coordinator.options.commands.collections ?? {};
    t.deepEqual(
      journals?.map(({ hasJournal }) => hasJournal),
      [false],
    );
  });
}
