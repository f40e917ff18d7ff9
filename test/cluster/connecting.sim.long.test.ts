import test from 'ava';
import { isConnecting } from '../../src/cluster/epochs/epoch-roles.js';
import { simulateJoins } from '../harness/simulator/scenarios/joins.js';
import { SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** Starts the members, and then the other nodes. Returns when an epoch names those. */
function joining(options: SimClusterOptions & { initialMembers: number }) {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, options);
  cluster.start(cluster.names.slice(0, options.initialMembers));
  cluster.awaitReady();
  cluster.start(cluster.names.slice(options.initialMembers));
  world.runUntil(() => cluster.topology?.nodes.length === options.nodes, world.nowMs + 10_000);
  const connects = (): boolean => cluster.topology !== undefined && isConnecting(cluster.topology);
  return { world, cluster, connects };
}

test('no read or write fails while nodes join together, or one node becomes two', (t) => {
  for (let seed = 1; seed <= 8; seed++)
    t.deepEqual(simulateJoins({ seed }).broken, [], `npm run sim -- --workload joins --seed ${seed}`);
});

test('a join has a connecting epoch', (t) => {
  t.true(joining({ nodes: 4, initialMembers: 3 }).connects());
  t.true(joining({ nodes: 2, initialMembers: 1 }).connects());
});

test('a second node that dies before it is connected harms no write, and is named until its join is aborted', (t) => {
  const { world, cluster, connects } = joining({ nodes: 2, initialMembers: 1 });
  cluster.crash('n2');
  world.run(world.nowMs + 10_000);
  t.true(connects());
  t.is(new SimSession(cluster).set('n1', 'key', 'value').error, undefined);
  const { reconfigurer } = cluster.node('n1');
  t.regex(reconfigurer?.blockedReason ?? '', /^node 2 .* cannot be reached: .* memdb change abort$/);
  reconfigurer?.submit({ kind: 'abort' }, false);
  t.true(world.runUntil(() => cluster.topology?.nodes.length === 1, world.nowMs + 5000));
});

test('a member that dies while the others connect to new nodes can be removed, and the joins finish', (t) => {
  const { world, cluster } = joining({ nodes: 6, initialMembers: 3 });
  world.cut('n2', 'n6');
  cluster.crash('n3');
  world.run(world.nowMs + 3000);
  t.is(cluster.node('n1').reconfigurer?.submit({ kind: 'remove', node: 3 }, false), undefined);
  world.run(world.nowMs + 3000);
  t.true(cluster.topology !== undefined && isConnecting(cluster.topology));
  world.heal();
  t.true(world.runUntil(() => cluster.topology?.pending === undefined, world.nowMs + 30_000));
  t.deepEqual([...new Set(cluster.topology?.owners)].sort(), [1, 2, 4, 5, 6]);
});
