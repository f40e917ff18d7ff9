import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { replicasOf } from '../harness/simulator/checks/replica-versions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * A read waits for the local log to sync an older version, while other replicas report a newer one. After the sync, the
 * node must not count itself as a holder of the newer version.
 */
test('a quorum read is not answered before its result is durable on a majority', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const clients = cluster.names.map((name) => session.to(name));
  world.run(world.nowMs + 2000);
  // n1 syncs slowly, n3 too once it has the older version, and n3 does not receive the writes of n2.
  Object.assign(world.disk('n1').behaviour, { syncMsMin: 300, syncMsMax: 300 });
  world.cut('n2', 'n3', { oneWay: true });
  let read: number | undefined;
  clients[0].set('key', 'older', LEVEL.one, () => {});
  world.run(world.nowMs + 20);
  Object.assign(world.disk('n3').behaviour, { syncMsMin: 700, syncMsMax: 700 });
  // n2 has the newer one when n1 asks it, and n1 gets it when the read has begun.
  clients[1].set('key', 'newer', LEVEL.one, () => {});
  clients[0].get('key', LEVEL.quorum, (reply) => {
    if (reply.error !== undefined) return;
    read = reply.counter;
    const holders = replicasOf(world, cluster, 'key').filter(
      (held) => held !== 'down' && held.stamp.counter >= reply.counter && held.durable,
    );
    t.true(holders.length >= 2, `${holders.length} holders of @${reply.counter}`);
  });
  world.runUntil(() => read !== undefined, world.nowMs + 3000);
  world.heal();
  world.run(world.nowMs + 3000);
  t.deepEqual([...cluster.fatal], []);
});
