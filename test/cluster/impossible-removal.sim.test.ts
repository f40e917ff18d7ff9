import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

for (const { nodes, replicationFactor, dead, refusal } of [
  { nodes: 4, replicationFactor: 3, dead: 1, refusal: undefined },
  { nodes: 3, replicationFactor: 2, dead: 1, refusal: undefined },
  { nodes: 5, replicationFactor: 4, dead: 2, refusal: undefined },
  { nodes: 5, replicationFactor: 3, dead: 2, refusal: /^node 4 .*, node 5 .* too few other replicas/ },
  { nodes: 3, replicationFactor: 1, dead: 1, refusal: /^node 3 .* too few other replicas .* bring it back/ },
  { nodes: 3, replicationFactor: 3, dead: 2, refusal: /without a majority of its nodes/ },
]) {
  const verdict = refusal === undefined ? 'is accepted, and finishes' : 'is refused, and would never finish';
  test(`with ${replicationFactor} replicas, the removal of ${dead} of ${nodes} nodes ${verdict}`, (t) => {
    const world = new SimWorld(1);
    const cluster = new SimCluster(world, { nodes, replicationFactor });
    cluster.start();
    cluster.awaitReady();
    const names = cluster.names.slice(-dead);
    const requests = names.map((name) => ({ kind: 'remove' as const, node: cluster.node(name).number }));
    const { reconfigurer, membership } = cluster.node('n1');
    for (const name of names) cluster.crash(name);
    t.true(world.runUntil(() => requests.every(({ node }) => !membership?.reachable(node)), world.nowMs + 20_000));

    for (const request of requests) {
      t.regex(reconfigurer?.removalRefusal(request) ?? 'accepted', refusal ?? /^accepted$/);
      t.is(reconfigurer?.submit(request, false), undefined);
    }
    const hasFinished = world.runUntil(() => cluster.members.length === nodes - dead, world.nowMs + 20_000);
    t.is(hasFinished, refusal === undefined);
  });
}
