import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const KEYS = 50;

/**
 * With two replicas a majority is both, so waiting for the data of a majority would never end, and the dead node's
 * partitions would take no quorum writes. Sources that intersect every majority are enough.
 */
for (const { copies, nodes, dead } of [
  { copies: 2, nodes: 4, dead: ['n4'] },
  { copies: 4, nodes: 6, dead: ['n5', 'n6'] },
]) {
  test(`with replication factor ${copies}, removing ${dead.length} dead replicas loses no acknowledged write`, (t) => {
    const world = new SimWorld(1);
    const cluster = new SimCluster(world, { nodes, replicationFactor: copies });
    const reconfiguration = new SimReconfiguration(cluster);
    const session = new SimSession(cluster);
    cluster.start();
    cluster.awaitReady();
    for (let key = 0; key < KEYS; key++) t.is(session.set('n1', `key-${key}`, 'before').error, undefined);
    for (const name of dead) cluster.crash(name, {});
    const others = cluster.names.filter((name) => !dead.includes(name));
    reconfiguration.begin(
      'n1',
      dead.map((name) => reconfiguration.removeOf(name)),
      others,
    );
    reconfiguration.awaitComplete(others);
    reconfiguration.commit('n1', others);
    for (let key = 0; key < KEYS; key++) {
      t.is(session.get('n2', `key-${key}`).value, 'before');
      t.is(session.set('n1', `key-${key}`, 'after').error, undefined);
    }
  });
}
