import test from 'ava';
import { simulateMemory } from '../harness/simulator/scenarios/memory.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('diskless nodes that die one after another lose no acknowledged write, and serial keys stay linearizable', async (t) => {
  for (const seed of [1, 2]) {
    const { broken, done } = await simulateMemory({ seed });
    t.deepEqual([...broken], [], `seed ${seed}`);
    t.true(done > 300, `seed ${seed}`);
  }
});

test('a diskless cluster starts empty after all of its nodes have crashed', (t) => {
  const world = new SimWorld(4);
  const cluster = new SimCluster(world, { nodes: 3, durability: 'none' });
  cluster.start();
  cluster.awaitReady();
  new SimSession(cluster).set('n1', 'k', 'v');
  for (const name of cluster.names) cluster.crash(name);
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster, 'other');
  t.true(session.get('n1', 'k').absent);
  session.set('n1', 'k', 'w');
  t.is(session.get('n2', 'k').value, 'w');
});
