import { keyHash, partitionOfHash } from '@memdb/protocol';
import test from 'ava';
import { preferenceListOf } from '../../src/cluster/epochs/epoch-roles.js';
import type { Node } from '../../src/node/node.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** LSNs of writes that a node coordinated for a next replica of their partition. */
function writesFor(replica: number, { store, topology, number }: Node): { readonly partition: number; lsn: number }[] {
  if (store === undefined || topology?.pending === undefined) throw new Error('no change is pending');
  const { hashSeed, partitions, pending } = topology;
  const writes: { readonly partition: number; lsn: number }[] = [];
  const cursor = store.logCursor(0);
  while (cursor.next()) {
    if (cursor.node !== number || cursor.counter === 0) continue;
    const hash = keyHash(cursor.segment.bytes, cursor.segment.view, cursor.keyStart, cursor.keyLength, hashSeed);
    const partition = partitionOfHash(hash, partitions);
    const isFor = preferenceListOf(pending.owners, pending.replicas, partition).includes(replica);
    if (isFor) writes.push({ partition, lsn: cursor.lsn });
  }
  return writes;
}

// The stream positions must be durable: otherwise, after a restart, the log would claim that the new replica already
// has these writes.
test('a restarted coordinator sends a new replica the writes that were in flight when it became a replica', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3 });
  const initialMembers = ['n1', 'n2', 'n3'];
  cluster.start(initialMembers);
  cluster.awaitReady(initialMembers);
  for (const name of initialMembers) cluster.node(name).reconfigurer?.stop();
  cluster.start(['n4']);
  world.run(world.nowMs + 1500);
  const reconfiguration = new SimReconfiguration(cluster);
  const join = reconfiguration.joinOf('n4');
  world.cut('n1', 'n3');
  world.cut('n1', 'n4');
  const client = new SimSession(cluster).to('n1');
  for (let index = 0; index < 40; index++) client.set(`key-${index}`, 'v', LEVEL.all, () => {});
  world.run(world.nowMs + 20);
  reconfiguration.begin('n2', [join], initialMembers);

  const isOwed = (): boolean[] => {
    const node = cluster.node('n1');
    const { replication } = node;
    if (replication === undefined) throw new Error('n1 is in no cluster');
    const replica = 4;
    return writesFor(replica, node).map(
      ({ partition, lsn }) => replication.owedFrom(replica, partition) < lsn && replication.cursorOf(replica) < lsn,
    );
  };
  const before = isOwed();
  t.true(before.length > 0);
  t.false(before.includes(false));
  cluster.crash('n1', {});
  cluster.start(['n1']);
  t.true(world.runUntil(() => cluster.node('n1').topology !== undefined, world.nowMs + 5000));
  t.deepEqual(isOwed(), before);
});
