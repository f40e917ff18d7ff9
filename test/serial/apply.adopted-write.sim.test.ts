import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** A key whose proposer is n3. */
const KEY = 'k0';

/**
 * The model with three acceptors cannot show this. With five replicas, one refuses a plain write while the
 * others take it. A compare-and-set may adopt that version, and must not be overwritten by a second stamp of the write.
 */
test('a write overwritten by a compare-and-set does not reappear when it is retried with a new timestamp', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 5, replicationFactor: 5 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const [first, second, third] = [session.to('n1'), session.to('n2'), session.to('n3')];
  const others = ['n3', 'n4', 'n5'];
  world.run(world.nowMs + 2000);
  // n2 has a newer version, which n1 learns of only from the refusal of its own write.
  for (const name of ['n1', ...others]) world.cut('n2', name, { oneWay: true });
  second.counter = 10_000;
  second.set(KEY, 'newer', LEVEL.one, () => {});
  world.run(world.nowMs + 50);
  // All others have the write under its first stamp, and only one of them can acknowledge it.
  for (const name of ['n4', 'n5']) world.cut(name, 'n1', { oneWay: true });
  let plain: BareReply | undefined;
  first.set(KEY, 'plain', LEVEL.quorum, (reply) => {
    plain = reply;
  });
  world.run(world.nowMs + 50);
  for (const name of others) world.cut('n1', name, { oneWay: true });
  world.heal('n2', 'n1');
  world.run(world.nowMs + 50);
  let compared: BareReply | undefined;
  third.counter = 5;
  const request = {
    namespace: Namespace.key,
    key: Buffer.from(KEY),
    ttlMs: 0,
    id: clientOperationId(5, 1, 1),
    isRepeated: false,
    expected: Buffer.from('plain'),
    value: Buffer.from('compared'),
  };
  third.serial(Opcode.cas, request, (reply) => {
    compared = reply;
  });
  world.run(world.nowMs + 200);
  t.is(compared?.error, undefined);
  t.is(session.get('n3', KEY).value, 'compared');
  t.is(plain, undefined);
  world.heal();
  world.run(world.nowMs + 3000);
  t.is(session.get('n3', KEY).value, 'compared');
  t.like(plain, { error: undefined });
});
