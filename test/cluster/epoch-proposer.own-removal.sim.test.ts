import test from 'ava';
import { commitReconfiguration } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * If the proposer ended without announcing the epoch, the others would keep counting on a member that is gone for good,
 * until the next reconfiguration (seed 44589675 of the load `moves`).
 */
test('a node that proposes its own removal announces the epoch before it ends', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4 });
  const reconfiguration = new SimReconfiguration(cluster);
  cluster.start();
  cluster.awaitReady();
  const others = ['n1', 'n2', 'n3'];
  reconfiguration.begin('n4', [reconfiguration.removeOf('n4')], cluster.names);
  reconfiguration.awaitComplete(others);
  const epochs = reconfiguration.epochs('n4');
  epochs.propose(commitReconfiguration(epochs.current));
  t.true(world.runUntil(() => !world.isRunning('n4'), world.nowMs + 20_000));
  const know = (): boolean => others.every((name) => cluster.node(name).topology?.nodes.length === 3);
  t.true(world.runUntil(know, world.nowMs + 20_000));
});
