import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import type { BareReply } from '../harness/simulator/actors/bare-client.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { hashOf } from '../harness/simulator/world/sim-anti-entropy.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * A `quorumGet` repairs stale replicas as it replies. If the coordinator is stale itself, and has promised a ballot on
 * the key in the meantime, the read continues as a serial one. It must not also be answered as a plain one: the client
 * would disconnect on the second reply, and two later reads would share one pooled object.
 */
test('a quorumGet gets exactly one reply when its key comes under Paxos while the read is in flight', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const [one, two, three] = cluster.names.map((name) => session.to(name));
  world.run(world.nowMs + 2000);
  const sets = cluster.node('n1').replication?.sets;
  const order = ['n3', 'n1', 'n2'].map((name) => cluster.node(name).number).join();
  const key = Array.from({ length: 100 }, (_, index) => `key-${index}`).find(
    (name) => [...(sets?.preferenceListOfHash(hashOf(cluster, name)) ?? [])].join() === order,
  );
  if (key === undefined) throw new Error('no key is preferred in that order');
  // n1 does not receive the writes of n2.
  world.cut('n2', 'n1', { oneWay: true });
  two.set(key, 'v', LEVEL.quorum, () => {});
  world.run(world.nowMs + 20);
  const replies: BareReply[] = [];
  one.quorumGet(key, 1, (reply) => replies.push(reply));
  world.run(world.nowMs + 20);
  t.is(replies.length, 0);
  const id = clientOperationId(++three.counter, 1, 2);
  const request = { namespace: Namespace.key, key: Buffer.from(key), ttlMs: 0, id, isRepeated: false };
  three.serial(Opcode.cas, { ...request, expected: Buffer.from('v'), value: Buffer.from('w') }, () => {});
  world.run(world.nowMs + 1000);
  t.is(replies.length, 1);
  t.is(replies[0].value, 'w');
  // Two reads that come after it do not get in each other's way.
  const later: (string | undefined)[] = [];
  one.get(key, LEVEL.quorum, ({ value }) => later.push(value));
  one.get(key, LEVEL.quorum, ({ value }) => later.push(value));
  world.run(world.nowMs + 1000);
  t.deepEqual(later, ['w', 'w']);
  t.deepEqual([...cluster.fatal], []);
});
