import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a proposer that has died and returns leaves a busy atomic database to its successor', async (t) => {
  for (const [dying, other] of [
    ['n1', 'n2'],
    ['n2', 'n3'],
    ['n3', 'n1'],
  ]) {
    const stage = new RedisStage({ nodes: 3, hasUsualSteps: true });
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
