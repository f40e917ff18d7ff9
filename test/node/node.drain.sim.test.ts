import { createClient } from '@memdb/client';
import test from 'ava';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

// If a node closed its connections as soon as it had answered everything, writes in flight to it would be lost, and a
// rolling restart would cause unknown outcomes.
test('a graceful shutdown leaves no write with an unknown outcome', (t) => {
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
    // The writes are in flight, and the node has received none yet.
    cluster.shutDown(name);
    t.true(world.runUntil(() => db.stats.inProgress === 0, world.nowMs + 5000));
    cluster.start([name]);
    cluster.awaitReady();
    t.true(world.runUntil(() => db.stats.connections === 3, world.nowMs + 5000));
  }
  t.like(db.stats, { succeeded: 90, unknown: 0, notApplied: 0 });
});
