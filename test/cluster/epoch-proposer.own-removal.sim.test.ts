import test from 'ava';
import { commitReconfiguration } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * Found by seed 44589675 of the load `moves`: the node that had the epoch decided without it ended before it told anybody,
 * and the others went on counting on a member that was gone for good, until somebody wanted the next change.
 */
test('a node that proposes the epoch without it tells the others before it ends', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4 });
  const change = new SimReconfiguration(cluster);
  cluster.start();
  cluster.awaitReady();
  const others = ['n1', 'n2', 'n3'];
  change.begin('n4', [change.removeOf('n4')], cluster.names);
  change.awaitComplete(others);
  const epochs = change.epochs('n4');
  epochs.propose(commitReconfiguration(epochs.current));
  t.true(world.runUntil(() => !world.isRunning('n4'), world.nowMs + 20_000));
  const know = (): boolean => others.every((name) => cluster.node(name).topology?.nodes.length === 3);
  t.true(world.runUntil(know, world.nowMs + 20_000));
});
