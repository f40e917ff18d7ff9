import test from 'ava';
import { withSetting } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * At first only the proposer knows that an epoch is decided. If it dies before announcing it, the others must not stay
 * in the old epoch until the next reconfiguration.
 */
for (const restarted of [false, true]) {
  test(`an epoch comes into force although its proposer died before announcing it${restarted ? ', across restarts of all others' : ''}`, (t) => {
    const world = new SimWorld(1);
    const cluster = new SimCluster(world, { nodes: 4 });
    cluster.start();
    cluster.awaitReady();
    const others = ['n2', 'n3', 'n4'];
    const { epochs } = cluster.node('n1');
    if (epochs === undefined) throw new Error('n1 is in no cluster');
    const { epoch } = epochs.current;
    epochs.propose(withSetting(epochs.current, 'log.level', 'warn'));
    t.true(
      world.runUntil(() => epochs.proposing === 0, world.nowMs + 5000),
      'it is decided',
    );
    cluster.crash('n1');
    t.true(
      others.every((name) => cluster.node(name).topology?.epoch === epoch),
      'and nobody else knows',
    );
    if (restarted) {
      for (const name of others) cluster.crash(name);
      cluster.start(others);
    }
    const know = (): boolean => others.every((name) => cluster.node(name).topology?.epoch === epoch + 1);
    t.true(world.runUntil(know, world.nowMs + 30_000));
  });
}
