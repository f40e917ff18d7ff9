import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { hashOf } from '../harness/simulator/world/sim-anti-entropy.js';

async function threeDoors() {
  const stage = new RedisStage({ nodes: 3, hasOneOrder: true });
  const { cluster, world } = stage;
  world.run(world.nowMs + 500);
  const order = cluster.node('n1').replication?.sets.preferenceListOfHash(0) ?? [];
  const [first, second, third] = [...order].map((member) => cluster.nameOf(member) as string);
  let next = 0;
  const newKeys = (count: number, areProbes = false): string[] => {
    const keys: string[] = [];
    for (; keys.length < count; next++)
      if ((hashOf(cluster, `k${next}`) % 64 === 0) === areProbes) keys.push(`k${next}`);
    return keys;
  };
  /** Returns where the node has forwarded the commands to, and their replies. */
  const count = async (node: string, keys: string[]): Promise<string> => {
    const replies = stage.send(
      node,
      keys.map((key) => ['INCR', key]),
    );
    const targets = new Set<string | undefined>();
    await stage.until(() => {
      for (const to of order)
        if (cluster.node(node).replication?.forwarder.requests.to(to).length) targets.add(cluster.nameOf(to));
      return replies.length === keys.length;
    });
    return `${[...targets].join() || 'nowhere'} ${[...new Set(replies)].join().trim()}`;
  };
  const shared = newKeys(40);
  const sharing = [await count(third, shared), await count(third, shared), await count(second, shared)];
  return { stage, first, second, third, newKeys, count, sharing };
}

test('a node gathers new keys at the first replica only while its clients share keys with others', async (t) => {
  const { first, second, third, newKeys, count, sharing } = await threeDoors();
  t.deepEqual(sharing, ['nowhere :1', 'nowhere :2', `${third} :3`]);
  t.is(await count(third, newKeys(10)), 'nowhere :1');
  const [own, probes] = [newKeys(100), newKeys(64, true)];
  for (const sum of [1, 2]) {
    t.is(await count(second, own), `${first} :${sum}`);
    t.is(await count(second, probes), `nowhere :${sum}`);
  }
  t.is(await count(second, newKeys(10)), 'nowhere :1');
});

test('an atomic database is not gathered', async (t) => {
  const { stage, second, newKeys, count } = await threeDoors();
  await stage.call(second, ['SELECT', '16']);
  t.is(await count(second, newKeys(10)), 'nowhere :1');
});

test('new keys count once when the first replica freezes, and are then no longer sent to it', async (t) => {
  const { stage, first, second, newKeys, count } = await threeDoors();
  stage.world.pause(first);
  t.is(await count(second, newKeys(10)), `${first} :1`);
  t.is(await count(second, newKeys(10)), 'nowhere :1');
});
