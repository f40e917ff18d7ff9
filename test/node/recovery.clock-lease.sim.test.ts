import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('a restarted node does not give the stamp of a write again that its disk has lost', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 1, durability: 'interval' });
  cluster.start();
  cluster.awaitReady();
  const disk = world.disk('n1').backup();
  const lost = new SimSession(cluster).set('n1', 'key', 'lost');
  cluster.crash('n1');
  world.disk('n1').restore(disk);
  cluster.start();
  cluster.awaitReady();
  // A new client brings no counter that would raise the clock.
  const session = new SimSession(cluster, 'later');
  t.deepEqual([lost.error, session.get('n1', 'key').absent], [undefined, true]);
  t.true(session.set('n1', 'key', 'later').counter > lost.counter);
});
