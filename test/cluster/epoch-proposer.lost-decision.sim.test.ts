import test from 'ava';
import { withSetting } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * Whoever has an epoch decided is the only one that knows it at first. When it was gone before it told anybody, the others
 * stayed in the epoch before until somebody wanted the next change.
 */
for (const restarted of [false, true]) {
  test(`an epoch whose proposer died before it told of it comes into force${restarted ? ', over restarts of all others' : ''}`, (t) => {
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
