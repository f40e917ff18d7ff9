import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { hashOf } from '../harness/simulator/world/sim-anti-entropy.js';

async function threeDoors() {
  const stage = new RedisStage({ nodes: 3, hasOneOrder: true, segmentBytes: 131_072, valueBytesMax: 16_384 });
  const { cluster, world } = stage;
  const order = cluster.node('n1').replication?.sets.preferenceListOfHash(0) ?? [];
  const [first, second, third] = [...order].map((member) => cluster.nameOf(member) as string);
  const isFirstReady = (name: string): boolean =>
    cluster.node(name).replication?.health.reportOf(order[0])?.takesDatabases === true;
  world.runUntil(() => [second, third].every(isFirstReady), world.nowMs + 5000);
  let next = 0;
  const newKeys = (count: number, areProbes = false): string[] => {
    const keys: string[] = [];
    for (; keys.length < count; next++)
      if ((hashOf(cluster, `k${next}`) % 64 === 0) === areProbes) keys.push(`k${next}`);
    return keys;
  };
  /** Returns where the node has forwarded the commands to, and their replies. */
  const send = async (node: string, commands: string[][]): Promise<string> => {
    const replies = stage.send(node, commands);
    const targets = new Set<string | undefined>();
    await stage.until(() => {
      for (const to of order)
        if (cluster.node(node).replication?.forwarder.requests.to(to).length) targets.add(cluster.nameOf(to));
      return replies.length === commands.length;
    });
    return `${[...targets].join() || 'nowhere'} ${[...new Set(replies)].join().trim()}`;
  };
  const count = (node: string, keys: string[]): Promise<string> =>
    send(
      node,
      keys.map((key) => ['INCR', key]),
    );
  const shared = newKeys(40);
  const sharing = [await count(third, shared), await count(third, shared), await count(second, shared)];
  return { stage, first, second, third, newKeys, send, count, sharing };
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

test('new keys are not gathered at a first replica whose disk is full', async (t) => {
  const { stage, first, second, newKeys, count } = await threeDoors();
  const { cluster, world } = stage;
  const disk = world.disk(first);
  disk.behaviour.capacityBytes = disk.usedBytes();
  const isFull = (): boolean => cluster.node(first).store?.isDiskFull === true;
  for (const bytes of [8000, 300, 0])
    for (let reply: string | undefined = '+'; reply?.startsWith('+');)
      [reply] = await stage.call(first, ['SET', newKeys(1)[0], 'x'.repeat(bytes)]);
  await stage.until(isFull);
  await world.play(world.nowMs + 2000);
  t.is(await count(second, newKeys(10)), 'nowhere :1');
});

test('a plain write that finds its key serial elsewhere is not gathered', async (t) => {
  const { stage, first, second, third, newKeys, count, send } = await threeDoors();
  const [key] = newKeys(1);
  stage.world.network.link(third, second).detour(100);
  t.is(await count(third, [key]), 'nowhere :1');
  t.notRegex(await send(second, [['SET', key, '5']]), new RegExp(first));
  t.deepEqual(await stage.call(second, ['INCR', key]), [':6\r\n']);
});
