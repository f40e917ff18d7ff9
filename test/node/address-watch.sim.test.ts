import { createClient } from '@memdb/client';
import test from 'ava';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

test('clients find a node that moved, and another node may take its old address', async (t) => {
  const world = new SimWorld(21);
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3 });
  const initialMembers = ['n1', 'n2', 'n3'];
  cluster.start(initialMembers);
  cluster.awaitReady(initialMembers);
  const open = (name: string) =>
    createClient({ ports: world.createPorts(name), seeds: [{ host: 'n1', port: SIM_PORT }], key: TEST_KEYS.client });
  const addresses = (db: ReturnType<typeof open>) => db.topology?.nodes.map(({ address }) => address);
  const early = open('early');
  await world.settle(early.ready(), world.nowMs + 5000);

  cluster.crash('n3', { powerLoss: false });
  cluster.start(['n3'], 'elsewhere');
  cluster.awaitReady(initialMembers);
  const late = open('late');
  await world.settle(late.ready(), world.nowMs + 5000);
  world.run(world.nowMs + 5000);
  for (const db of [early, late]) {
    t.deepEqual(addresses(db), ['n1:10000', 'n2:10000', 'elsewhere:10000']);
    t.is(db.stats.connections, 3);
  }

  cluster.start(['n4'], 'n3');
  cluster.awaitReady(cluster.names);
  await world.settle(late.set('key', 'value', { consistency: 'all' }), world.nowMs + 5000);
  world.run(world.nowMs + 1000);
  t.deepEqual(addresses(late), ['n1:10000', 'n2:10000', 'elsewhere:10000', 'n3:10000']);
  t.is(late.stats.connections, 4);
});
