import { keyHash } from '@memdb/protocol';
import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { replicasOf } from '../harness/simulator/checks/replica-versions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * During read repair, a replica answers late with a newer version. If the read returned that one, the replicas that
 * stored the older version would wrongly count as its holders.
 */
test('a reply that arrives during read repair does not change the result of the read', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const [one, , three] = cluster.names.map((name) => session.to(name));
  world.run(world.nowMs + 2000);
  const key = keyThatQueriesFirst(cluster, 'n1', 'n2');
  const slow = (name: string, ms: number): void => {
    Object.assign(world.disk(name).behaviour, { syncMsMin: ms, syncMsMax: ms });
  };
  // n2 is cut off from n3 and has the first version, n1 has the second, and only n3 has the third.
  world.cut('n3', 'n2', { oneWay: true });
  one.set(key, 'first', LEVEL.one, () => {});
  world.run(world.nowMs + 50);
  three.set(key, 'second', LEVEL.one, () => {});
  world.run(world.nowMs + 50);
  world.cut('n3', 'n1', { oneWay: true });
  three.set(key, 'third', LEVEL.one, () => {});
  world.run(world.nowMs + 50);
  slow('n1', 1000);
  slow('n2', 300);
  // n1 asks n2, whose answer is late, so it asks n3 too.
  world.cut('n2', 'n1', { oneWay: true });
  let read = 0;
  one.get(key, LEVEL.quorum, (reply) => {
    read = reply.counter;
    const holders = replicasOf(world, cluster, key).filter(
      // A replica whose newer version is not durable yet still has the durable one in its log.
      (held) =>
        held !== 'down' &&
        (held.stamp.counter > reply.counter || (held.stamp.counter === reply.counter && held.durable)),
    );
    t.true(holders.length >= 2, `${holders.length} holders of @${reply.counter}`);
  });
  world.run(world.nowMs + 120);
  // Now n2 is to store the second version, which takes its time.
  world.heal('n2', 'n1');
  world.run(world.nowMs + 50);
  world.heal('n3', 'n1');
  world.runUntil(() => read !== 0, world.nowMs + 3000);
  t.true(read > 0);
});

/** A key for which the first given node queries the second before any other replica. */
function keyThatQueriesFirst(cluster: SimCluster, coordinator: string, asked: string): string {
  const { replication, number } = cluster.node(coordinator);
  for (let index = 0; ; index++) {
    const bytes = Buffer.from(`key-${index}`);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const hash = keyHash(bytes, view, 0, bytes.length, replication?.hashSeed ?? 0);
    const preference = replication?.sets.preferenceListOfHash(hash) ?? [];
    if ([...preference].find((member) => member !== number) === cluster.node(asked).number) return `key-${index}`;
  }
}
