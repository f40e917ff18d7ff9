import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const KEYS = 50;

/**
 * The next replicas waited for the state of a majority of the present ones, which is both of two: the change never came to an end,
 * and nothing that the dead node had a copy of could be written at quorum any more. Who meets every majority is enough.
 */
for (const { copies, nodes, dead } of [
  { copies: 2, nodes: 4, dead: ['n4'] },
  { copies: 4, nodes: 6, dead: ['n5', 'n6'] },
]) {
  test(`with ${copies} copies a change removes ${dead.length} dead owners, and nothing acknowledged is lost`, (t) => {
    const world = new SimWorld(1);
    const cluster = new SimCluster(world, { nodes, replicationFactor: copies });
    const change = new SimReconfiguration(cluster);
    const session = new SimSession(cluster);
    cluster.start();
    cluster.awaitReady();
    for (let key = 0; key < KEYS; key++) t.is(session.set('n1', `key-${key}`, 'before').error, undefined);
    for (const name of dead) cluster.crash(name, {});
    const others = cluster.names.filter((name) => !dead.includes(name));
    change.begin(
      'n1',
      dead.map((name) => change.removeOf(name)),
      others,
    );
    change.awaitComplete(others);
    change.commit('n1', others);
    for (let key = 0; key < KEYS; key++) {
      t.is(session.get('n2', `key-${key}`).value, 'before');
      t.is(session.set('n1', `key-${key}`, 'after').error, undefined);
    }
  });
}
