import { createClient } from '@memdb/client';
import test from 'ava';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

// A node closed its connections as soon as it had answered everything, and writes that were on their way to it were lost:
// in a restart of one node after another, some in every thousand had an unknown outcome.
test('a node that is stopped in order leaves no write with an unknown outcome', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const db = createClient({
    ports: world.createPorts('client', true),
    seeds: cluster.names.map((host) => ({ host, port: SIM_PORT })),
    key: TEST_KEYS.client,
  });
  t.true(world.runUntil(() => db.stats.connections === 3, world.nowMs + 5000));
  for (const name of cluster.names) {
    for (let index = 0; index < 30; index++) db.set(`key ${index}`, name).catch(() => {});
    // What was called is on its way, and the node has nothing to answer yet.
    cluster.shutDown(name);
    t.true(world.runUntil(() => db.stats.inProgress === 0, world.nowMs + 5000));
    cluster.start([name]);
    cluster.awaitReady();
    t.true(world.runUntil(() => db.stats.connections === 3, world.nowMs + 5000));
  }
  t.like(db.stats, { succeeded: 90, unknown: 0, notApplied: 0 });
});
