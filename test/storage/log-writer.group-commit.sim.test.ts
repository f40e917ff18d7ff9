import { type Client, createClient } from '@memdb/client';
import test from 'ava';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const OPERATIONS = 50;
/** Three hops and a sync; a node that commits only when its next tick comes needs 10 ms more. */
const MEAN_MS_MAX = 8;

/** How long an operation takes on average, one after the other, while nothing else happens in the cluster. */
async function meanMs(operation: (client: Client, index: number) => Promise<unknown>): Promise<number> {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const client = createClient({ ports: world.createPorts('client'), seeds, key: TEST_KEYS.client, timeoutMs: 2000 });
  await world.settle(client.ready(), world.nowMs + 20_000);
  const sinceMs = world.nowMs;
  for (let index = 0; index < OPERATIONS; index++) {
    await world.settle(operation(client, index), world.nowMs + 20_000);
  }
  const takenMs = world.nowMs - sinceMs;
  await world.settle(client.close(), world.nowMs + 20_000);
  return takenMs / OPERATIONS;
}

test('idle replicas sync a write as soon as it arrives', async (t) => {
  const mean = await meanMs((client, index) => client.set(`key ${index}`, 'value'));
  t.log(`${mean.toFixed(1)} ms`);
  t.true(mean < MEAN_MS_MAX, `${mean} ms`);
});

test('idle acceptors sync an accepted state as soon as it arrives', async (t) => {
  const mean = await meanMs((client) => client.counter('hits').add(1n, { consistency: 'serial' }));
  t.log(`${mean.toFixed(1)} ms`);
  t.true(mean < MEAN_MS_MAX, `${mean} ms`);
});
