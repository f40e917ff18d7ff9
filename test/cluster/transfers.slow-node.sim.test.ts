import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('a node that is short of CPU copies one partition at a time, and still finishes its join', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 2, initialMembers: 1, partitions: 16, segmentBytes: 2 ** 21 });
  cluster.start(['n1']);
  cluster.awaitReady(['n1']);
  const session = new SimSession(cluster);
  for (let key = 0; key < 1000; key++) session.set('n1', `k${key}`, 'v'.repeat(8000));
  cluster.start(['n2']);
  const counts = (): number[] =>
    Array.from({ length: 16 }, (_, at) => cluster.node('n2').store?.partitionVersions.keyCountOf(at) ?? 0);
  t.true(world.runUntil(() => counts().some((keys) => keys > 0), world.nowMs + 10_000));
  // Each of its turns begins 100 ms late. A partition has two pages or more.
  const growing: number[] = [];
  while (cluster.topology?.pending !== undefined && growing.length < 1000) {
    const before = counts();
    world.pause('n2');
    world.run(world.nowMs + 100);
    world.resume('n2');
    world.run(world.nowMs + 1);
    growing.push(counts().filter((keys, at) => keys > before[at]).length);
  }
  t.is(Math.max(...growing.slice(8)), 1);
  t.is(cluster.node('n2').store?.keys, 1000);
});
