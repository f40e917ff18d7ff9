import { encodeTopology, frameOpcode, Opcode } from '@memdb/protocol';
import test from 'ava';
import { preferenceListOf } from '../../src/cluster/epochs/epoch-roles.js';
import { commitReconfiguration } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * An anti-entropy answer arrives while the next epoch is being synced. It must not lead to a purge in that epoch, in
 * which the node no longer owns the partition (seed 1956102916 of the load `moves`).
 */
test('a former replica does not purge tombstones based on an anti-entropy reply from the previous topology epoch', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3 });
  const reconfiguration = new SimReconfiguration(cluster);
  const session = new SimSession(cluster);
  const initialMembers = ['n1', 'n2', 'n3'];
  cluster.start(initialMembers);
  cluster.awaitReady(initialMembers);
  for (const name of initialMembers) cluster.node(name).reconfigurer?.stop();
  cluster.start(['n4']);
  for (let key = 0; key < 50; key++) session.set('n1', `key-${key}`, 'v');
  reconfiguration.begin('n1', [reconfiguration.joinOf('n4'), reconfiguration.leaveOf('n2')], cluster.names);
  reconfiguration.awaitComplete(cluster.names);
  for (let key = 0; key < 50; key++) session.delete('n1', `key-${key}`);
  world.run(world.nowMs + 3000);
  const node = cluster.node('n2');
  const { store, epochs } = node;
  if (store === undefined || epochs === undefined) throw new Error('n2 is in no cluster');
  const purged: number[] = [];
  const purge = store.partitionVersions.purge.bind(store.partitionVersions);
  store.partitionVersions.purge = (partition, ...rest) => {
    const { owners = new Uint16Array(0), replicas = 0 } = node.topology ?? {};
    if (!preferenceListOf(owners, replicas, partition).includes(node.number)) purged.push(partition);
    return purge(partition, ...rest);
  };
  const committed = encodeTopology(commitReconfiguration(epochs.current));
  const { requests } = node.membership?.links.find((link) => link !== undefined) ?? t.fail();
  const onReply = requests.onReply.bind(requests);
  let answers = 0;
  requests.onReply = (bytes, view, start, end) => {
    if (frameOpcode(view, start) === Opcode.auditRoots && answers++ === 0) {
      epochs.learnDecidedEpoch(committed);
      // Keeps the others from taking over this node's partitions for now.
      for (const name of ['n1', 'n3', 'n4']) world.pause(name);
    }
    onReply(bytes, view, start, end);
  };
  t.true(world.runUntil(() => node.topology?.pending === undefined, world.nowMs + 20_000));
  world.run(world.nowMs + 500);
  for (const name of ['n1', 'n3', 'n4']) world.resume(name);
  const isIn = (): boolean => cluster.names.every((name) => cluster.node(name).topology?.pending === undefined);
  t.true(world.runUntil(isIn, world.nowMs + 20_000));
  reconfiguration.awaitDrained('n2');
  t.true(answers > 0);
  t.true(world.isRunning('n2'));
  t.deepEqual(purged, []);
});
