import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('a node whose disk hangs passes a read at consistency one to another replica', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  t.is(session.set('n1', 'key', 'first', LEVEL.all).error, undefined);
  world.disk('n1').behaviour.isHung = true;
  t.is(session.set('n2', 'key', 'second').error, undefined);
  world.run(world.nowMs + 5000);
  t.like(session.get('n1', 'key', LEVEL.one), { error: undefined, value: 'second' });
});
