import { encodeTopology } from '@memdb/protocol';
import test from 'ava';
import { withSetting } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** A second departure would count as a removal, with exit code 1 (seed 6 of the load `moves`). */
test('a node that has left the cluster shuts down only once, even if another epoch arrives meanwhile', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4 });
  let departures = 0;
  cluster.start();
  cluster.awaitReady();
  cluster.ports('n4').telemetry.onLine = ({ event }): void => {
    if (event === 'departed') departures++;
  };
  t.is(cluster.node('n1').reconfigurer?.submit({ kind: 'leave', node: cluster.node('n4').number }, false), undefined);
  const isGone = (): boolean => cluster.node('n1').topology?.nodes.length === 3;
  t.true(world.runUntil(isGone, world.nowMs + 20_000));
  t.is(departures, 0);
  world.pause('n4');
  const { epochs } = cluster.node('n1');
  if (epochs === undefined) throw new Error('n1 is in no cluster');
  const without = epochs.current;
  epochs.propose(withSetting(epochs.current, 'log.level', 'warn'));
  t.true(world.runUntil(() => epochs.current.epoch > without.epoch, world.nowMs + 20_000));
  // Both epochs arrive at once, and the disk is slow.
  Object.assign(world.disk('n4').behaviour, { slowChance: 1, slowMs: 200 });
  world.resume('n4');
  for (const epoch of [without, epochs.current]) cluster.node('n4').epochs?.learnDecidedEpoch(encodeTopology(epoch));
  t.true(world.runUntil(() => !world.isRunning('n4'), world.nowMs + 20_000));
  t.is(departures, 1);
  t.like(cluster.departed.get('n4'), { isOrderly: true });
});
