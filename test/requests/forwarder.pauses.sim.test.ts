import { STAMP_WINDOW } from '@memdb/protocol';
import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { hashOf } from '../harness/simulator/world/sim-anti-entropy.js';

for (const [what, isAnswerLate] of [
  ['whose answer is late does not undo', true],
  ['that arrives late begins anew after', false],
] as const)
  test(`a forwarded SET ${what} the write of another client`, async (t) => {
    const stage = new RedisStage({ nodes: 4, hasOneOrder: true });
    const { world, cluster } = stage;
    const { replication, number } = cluster.node('n1');
    const replicasOf = (key: string) => [...(replication?.sets.preferenceListOfHash(hashOf(cluster, key)) ?? [])];
    const key = Array.from({ length: 100 }, (_, at) => `key-${at}`).find(
      (name) => !replicasOf(name).includes(number),
    ) as string;
    const [old] = await stage.call('n1', ['set', key, 'old']);
    t.is(old, '+OK\r\n');
    const [coordinator, other] = replicasOf(key).map((replica) => cluster.nameOf(replica) as string);
    const pass = (ms: number) => {
      const endMs = world.nowMs + ms;
      return stage.until(() => world.nowMs >= endMs);
    };
    stage.connect(other);
    await pass(100);
    (isAnswerLate ? world.network.link(coordinator, 'n1') : world.network.link('n1', coordinator)).detour(700);
    const replies = stage.send('n1', [['set', key, 'mine']]);
    await pass(20);
    await stage.call(other, ['set', key, 'other']);
    await stage.until(() => replies.length === 1);
    t.deepEqual(replies, ['+OK\r\n']);
    t.regex(`${await stage.call(other, ['get', key])}`, isAnswerLate ? /other/ : /mine/);
    t.true((cluster.node('n1').lamport?.current ?? 0) > STAMP_WINDOW, 'the write was repeated');
  });
