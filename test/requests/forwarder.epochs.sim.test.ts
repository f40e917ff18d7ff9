import { keyHash, partitionOfHash } from '@memdb/protocol';
import test from 'ava';
import { preferenceListOf } from '../../src/cluster/epochs/epoch-roles.js';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * A forwarded write is still in flight when the node becomes a replica. The next write of the connection must wait for
 * it, or the earlier write could be stamped later and win (seed 206 of the load `moves`).
 */
test('a node that has just become a replica orders a write after one it forwarded earlier for that connection', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3 });
  const initialMembers = ['n1', 'n2', 'n3'];
  cluster.start(initialMembers);
  cluster.awaitReady(initialMembers);
  for (const name of initialMembers) cluster.node(name).reconfigurer?.stop();
  cluster.start(['n4']);
  const reconfiguration = new SimReconfiguration(cluster);
  reconfiguration.begin('n2', [reconfiguration.joinOf('n4')], cluster.names);
  reconfiguration.awaitComplete(cluster.names);
  const key = movingKey(cluster);
  const client = new SimSession(cluster).to('n4');
  // The write is forwarded to n1, and stays in flight.
  world.cut('n4', 'n1');
  let first: BareReply | undefined;
  client.set(key, 'first', LEVEL.quorum, (reply) => {
    first = reply;
  });
  world.run(world.nowMs + 5);
  reconfiguration.commit('n2', ['n2', 'n3', 'n4']);
  t.is(first, undefined);
  let second: BareReply | undefined;
  client.set(key, 'second', LEVEL.one, (reply) => {
    second = reply;
  });
  world.run(world.nowMs + 500);
  t.is(second, undefined);
  world.heal();
  t.true(world.runUntil(() => second !== undefined, world.nowMs + 5000));
  t.truthy(first);
  t.is((second as BareReply | undefined)?.error, undefined);
  t.is(new SimSession(cluster, 'reader').get('n4', key).value, 'second');
});

/** A key of which n1 is the first replica, and n4 will be one. */
function movingKey(cluster: SimCluster): string {
  const { topology } = cluster;
  const pending = topology?.pending;
  if (topology === undefined || pending === undefined) throw new Error('no change is pending');
  const first = cluster.node('n1').number;
  const joiner = cluster.node('n4').number;
  for (let index = 0; index < 1000; index++) {
    const bytes = new Uint8Array(Buffer.from(`key-${index}`));
    const hash = keyHash(bytes, new DataView(bytes.buffer), 0, bytes.length, topology.hashSeed);
    const partition = partitionOfHash(hash, topology.partitions);
    const isFirst = preferenceListOf(topology.owners, topology.replicas, partition)[0] === first;
    if (isFirst && preferenceListOf(pending.owners, pending.replicas, partition).includes(joiner))
      return `key-${index}`;
  }
  throw new Error('no such key');
}
