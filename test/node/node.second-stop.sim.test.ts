import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

// A stopping node may learn that it was removed, and be stopped again. If that call returned at once, the process would
// end before the log is closed (seed 1921055594 of the load `moves`).
test('stop and drain on a node that is already stopping complete only once its log is closed', (t) => {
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
