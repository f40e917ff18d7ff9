import { clientOperationId, keyHash, Namespace, Opcode, partitionOfHash } from '@memdb/protocol';
import test from 'ava';
import { preferenceListOf } from '../../src/cluster/epochs/epoch-roles.js';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** How long the disk of the new replica stalls. */
const STALL_MS = 1000;

/**
 * The former replica forwards an operation to the new one, which has not logged the epoch yet. If that sent it back,
 * the operation would loop, and take an in-flight slot on both nodes each time until none was left.
 */
test('a forwarded operation waits at a new replica with an outdated configuration, and is not sent back', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3 });
  const initialMembers = ['n1', 'n2', 'n3'];
  cluster.start(initialMembers);
  cluster.awaitReady(initialMembers);
  for (const name of initialMembers) cluster.node(name).reconfigurer?.stop();
  cluster.start(['n4']);
  const change = new SimReconfiguration(cluster);
  change.begin('n1', [change.joinOf('n4'), change.leaveOf('n3')], cluster.names);
  change.awaitComplete(['n1', 'n2', 'n4']);
  const key = inheritedKey(cluster);
  const client = new SimSession(cluster).to('n3');
  const reader = new SimSession(cluster, 'reader').to('n3');
  Object.assign(world.disk('n4').behaviour, { syncMsMin: STALL_MS, syncMsMax: STALL_MS });
  change.commit('n1', initialMembers);

  const replies: BareReply[] = [];
  // On a connection of its own, or the write would wait for it.
  reader.get(key, LEVEL.serial, (reply) => replies.push(reply));
  const request = { namespace: Namespace.key, key: Buffer.from(key), ttlMs: 0, isRepeated: false, expected: undefined };
  const write = { ...request, id: clientOperationId(1, 1, 1), value: Buffer.from('value') };
  client.counter = 1;
  client.serial(Opcode.set, write, (reply) => replies.push(reply), 5 * STALL_MS);
  world.run(world.nowMs + STALL_MS / 2);
  const forwarded = cluster.names.map((name) => cluster.node(name).replication?.forwarder.requests.pending);
  t.deepEqual(forwarded, [0, 0, 2, 0]);
  t.deepEqual(replies, []);
  t.true(world.runUntil(() => replies.length === 2, world.nowMs + 5 * STALL_MS));
  t.deepEqual(
    replies.map(({ error }) => error),
    [undefined, undefined],
  );
});

/** A key of which n3 is the first replica, and n4 will be. */
function inheritedKey(cluster: SimCluster): string {
  const { topology } = cluster;
  const pending = topology?.pending;
  if (topology === undefined || pending === undefined) throw new Error('no change is pending');
  for (let index = 0; index < 1000; index++) {
    const bytes = new Uint8Array(Buffer.from(`key-${index}`));
    const hash = keyHash(bytes, new DataView(bytes.buffer), 0, bytes.length, topology.hashSeed);
    const partition = partitionOfHash(hash, topology.partitions);
    const first = preferenceListOf(topology.owners, topology.replicas, partition)[0];
    const next = preferenceListOf(pending.owners, pending.replicas, partition)[0];
    if (first === cluster.node('n3').number && next === cluster.node('n4').number) return `key-${index}`;
  }
  throw new Error('no key moves from n3 to n4');
}
