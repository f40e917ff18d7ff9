import { createClient } from '@memdb/client';
import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

/**
 * `cas(key, expected, undefined, { ttlMs })` must not write a deletion with an expiry, which no node can read. The
 * proposer would log it and crash at every restart, and the client would retry the operation at the next node.
 */
test('a deleting compare-and-set with a time to live deletes the key, and crashes no node', async (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  session.set('n1', 'lock', 'mine');
  const db = createClient({
    ports: world.createPorts('program', true),
    seeds: cluster.names.map((host) => ({ host, port: SIM_PORT })),
    key: TEST_KEYS.client,
  });
  t.true(await world.settle(db.cas('lock', 'mine', undefined, { ttlMs: 5000 }), world.nowMs + 5000));
  t.true(await world.settle(db.cas('lock', undefined, 'again'), world.nowMs + 5000));
  // The protocol allows a time to live on a serial delete too.
  const connection = session.to('n2');
  connection.counter = db.session.token + 1;
  const id = clientOperationId(connection.counter, 1, 2);
  const request = { namespace: Namespace.key, key: Buffer.from('lock'), ttlMs: 5000, id, isRepeated: false };
  let isAnswered = false;
  connection.serial(Opcode.delete, { ...request, expected: undefined, value: undefined }, ({ error }) => {
    isAnswered = error === undefined;
  });
  t.true(world.runUntil(() => isAnswered, world.nowMs + 5000));
  for (const name of cluster.names) cluster.crash(name);
  cluster.start();
  cluster.awaitReady();
  for (const name of cluster.names) t.true(session.get(name, 'lock').absent);
  t.is(cluster.fatal.size, 0);
});
