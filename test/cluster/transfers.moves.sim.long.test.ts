import test from 'ava';
import { withSetting } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { Mover } from '../harness/simulator/actors/mover.js';
import { Journal } from '../harness/simulator/checks/journal.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('the simulator does not consider a cluster stable until every running node has joined', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3 });
  const mover = new Mover(world, cluster, new Journal(world, false), { intervalMs: 100, onWiped: () => {} });
  cluster.start();
  cluster.awaitReady();
  t.is(cluster.topology?.pending, undefined);
  t.false(mover.isAtRest);
  t.true(world.runUntil(() => mover.isAtRest, world.nowMs + 30_000));
  t.is(cluster.members.length, 4);
});

test('the simulator does not consider a cluster stable while a decided epoch is not yet announced', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  const mover = new Mover(world, cluster, new Journal(world, false), { intervalMs: 100, onWiped: () => {} });
  cluster.start();
  cluster.awaitReady();
  t.true(mover.isAtRest);
  const { epochs } = cluster.node('n1');
  if (epochs === undefined) throw new Error('n1 is in no cluster');
  const { epoch } = epochs.current;
  epochs.propose(withSetting(epochs.current, 'log.level', 'warn'));
  t.true(world.runUntil(() => epochs.proposing === 0, world.nowMs + 5000));
  cluster.crash('n1');
  t.is(cluster.node('n2').topology?.epoch, epoch);
  t.false(mover.isAtRest);
  t.true(world.runUntil(() => mover.isAtRest, world.nowMs + 30_000));
  t.is(cluster.node('n2').topology?.epoch, epoch + 1);
});
