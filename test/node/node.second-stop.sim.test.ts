import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

// Seed 1921055594 of the load moves: a node that was being stopped learned that it was removed. That stop answered at once,
// its process ended, and the first one had not closed the log.
test('whoever stops a node that is stopping hears of it once its log is closed', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 1 });
  cluster.start();
  cluster.awaitReady();
  const node = cluster.node('n1');
  const ended: string[] = [];
  node.stop(() => ended.push('first'));
  node.stop(() => ended.push('second'));
  node.drain(() => ended.push('third'));
  t.deepEqual(ended, []);
  t.true(world.runUntil(() => ended.length > 0, world.nowMs + 10_000));
  t.deepEqual(ended, ['first', 'second', 'third']);
  node.stop(() => ended.push('late'));
  t.is(ended.at(-1), 'late');
});
