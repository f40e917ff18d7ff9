import type { WireTopology } from '@memdb/protocol';
import { clusterHealth } from '@memdb/protocol';
import test from 'ava';
import { readinessProblem } from '../../src/node/readiness.js';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a hung disk is named, and takes its node out of a balancer unless most disks hang', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const hang = async (name: string) => {
    world.disk(name).behaviour.isHung = true;
    await stage.call('n3', ['SET', 'k', 'v']);
    await world.play(world.nowMs + 6500);
    return cluster.names.map((one) => readinessProblem(cluster.node(one)));
  };
  t.deepEqual(await hang('n1'), ['the disk of this node has not finished a sync for 6 s', undefined, undefined]);
  const reports = cluster.names.map(
    (name) =>
      [cluster.node(name).number, { ...cluster.node(name).status(), serves: true, missing: [], limits: [] }] as const,
  );
  const { level, problems } = clusterHealth(cluster.topology as WireTopology, new Map(reports));
  t.is(level, 'degraded');
  t.regex(problems[0], /^the disk of node 1 has not finished a sync for 6 s/);
  t.deepEqual(await hang('n2'), [undefined, undefined, undefined]);
});

test('the client moves on from a node that cannot dial', async (t) => {
  const { world, cluster } = new RedisStage({ nodes: 3 });
  const client = libraryClient(cluster, world.createPorts('client', true), {});
  const { key } = keyWithReplicas(cluster, ([first]) => first === 'n1');
  for (const other of ['n2', 'n3']) world.network.dials('n1', other).cut();
  await world.play(world.nowMs + 8000);
  for (let count = 0; count < 50; count++) await world.settle(client.set(key, 'v'), world.nowMs + 1000);
  t.true(client.stats.retries <= 2);
  t.true(cluster.ports('n1').telemetry.lines.some(({ event }) => event === 'link-cut'));
});
