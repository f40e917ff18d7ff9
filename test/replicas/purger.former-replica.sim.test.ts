import { encodeTopology, frameOpcode, Opcode } from '@memdb/protocol';
import test from 'ava';
import { commitChange } from '../../src/cluster/changes/epoch-change.js';
import { rowOf } from '../../src/cluster/epochs/epoch-roles.js';
import { SimChange } from '../harness/simulator/world/sim-change.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * Found by seed 1956102916 of the load `moves`: a comparison was answered while the next epoch was on its way to the
 * device, and counted when both were there: in the epoch in which the node owned the partition no more, and asked for no
 * evidence about anybody.
 */
test('what was found equal before an epoch purges nothing in that epoch of which the node is no owner', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, founders: 3 });
  const change = new SimChange(cluster);
  const session = new SimSession(cluster);
  const founders = ['n1', 'n2', 'n3'];
  cluster.start(founders);
  cluster.awaitReady(founders);
  for (const name of founders) cluster.node(name).changes?.stop();
  cluster.start(['n4']);
  for (let key = 0; key < 50; key++) session.set('n1', `key-${key}`, 'v');
  change.begin('n1', [change.joinOf('n4'), change.leaveOf('n2')], cluster.names);
  change.awaitComplete(cluster.names);
  for (let key = 0; key < 50; key++) session.delete('n1', `key-${key}`);
  world.run(world.nowMs + 3000);
  const node = cluster.node('n2');
  const { store, replication, epochs } = node;
  if (store === undefined || replication === undefined || epochs === undefined) throw new Error('n2 is in no cluster');
  const purged: number[] = [];
  const purge = store.audit.purge.bind(store.audit);
  store.audit.purge = (partition, ...rest) => {
    const { owners = new Uint16Array(0), replicas = 0 } = node.topology ?? {};
    if (!rowOf(owners, replicas, partition).includes(node.number)) purged.push(partition);
    return purge(partition, ...rest);
  };
  const committed = encodeTopology(commitChange(epochs.current));
  const { audit } = replication;
  const onReply = audit.onReply.bind(audit);
  let answers = 0;
  audit.onReply = (link, bytes, view, start, end) => {
    if (frameOpcode(view, start) === Opcode.auditRoots && answers++ === 0) {
      epochs.learn(committed);
      // Nobody takes over yet what this node had.
      for (const name of ['n1', 'n3', 'n4']) world.pause(name);
    }
    onReply(link, bytes, view, start, end);
  };
  t.true(world.runUntil(() => node.topology?.pending === undefined, world.nowMs + 20_000));
  world.run(world.nowMs + 500);
  for (const name of ['n1', 'n3', 'n4']) world.resume(name);
  const isIn = (): boolean => cluster.names.every((name) => cluster.node(name).topology?.pending === undefined);
  t.true(world.runUntil(isIn, world.nowMs + 20_000));
  change.awaitDrained('n2');
  t.true(answers > 0);
  t.true(world.isRunning('n2'));
  t.deepEqual(purged, []);
});
