import { keyHash, partitionOfHash } from '@memdb/protocol';
import test from 'ava';
import { rowOf } from '../../src/cluster/epochs/epoch-roles.js';
import type { Node } from '../../src/node/node.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimChange } from '../harness/simulator/world/sim-change.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** LSNs of writes that a node coordinated for a next owner of their partition. */
function writesFor(owner: number, { store, topology, number }: Node): { readonly partition: number; lsn: number }[] {
  if (store === undefined || topology?.pending === undefined) throw new Error('no change is pending');
  const { hashSeed, partitions, pending } = topology;
  const writes: { readonly partition: number; lsn: number }[] = [];
  const cursor = store.logCursor(0);
  while (cursor.next()) {
    if (cursor.node !== number || cursor.counter === 0) continue;
    const hash = keyHash(cursor.segment.bytes, cursor.segment.view, cursor.keyStart, cursor.keyLength, hashSeed);
    const partition = partitionOfHash(hash, partitions);
    const isFor = rowOf(pending.owners, pending.replicas, partition).includes(owner);
    if (isFor) writes.push({ partition, lsn: cursor.lsn });
  }
  return writes;
}

// What a coordinator owed a new owner of writes that were under way when it became one was in memory alone: after a
// restart the log said that the new owner had them.
test('a coordinator that restarts sends a new owner what was under way when that became one', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, founders: 3 });
  const founders = ['n1', 'n2', 'n3'];
  cluster.start(founders);
  cluster.awaitReady(founders);
  for (const name of founders) cluster.node(name).changes?.stop();
  cluster.start(['n4']);
  world.run(world.nowMs + 1500);
  const change = new SimChange(cluster);
  const join = change.joinOf('n4');
  world.cut('n1', 'n3');
  world.cut('n1', 'n4');
  const client = new SimSession(cluster).to('n1');
  for (let index = 0; index < 40; index++) client.set(`key-${index}`, 'v', LEVEL.all, () => {});
  world.run(world.nowMs + 20);
  change.begin('n2', [join], founders);

  const isOwed = (): boolean[] => {
    const node = cluster.node('n1');
    const { replication } = node;
    if (replication === undefined) throw new Error('n1 is in no cluster');
    const owner = 4;
    return writesFor(owner, node).map(
      ({ partition, lsn }) => replication.owedFrom(owner, partition) < lsn && replication.cursorOf(owner) < lsn,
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
