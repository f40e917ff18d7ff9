import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { hashOf } from '../harness/simulator/world/sim-anti-entropy.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * One connection's serial writes to one key are forwarded to the key's proposer. When that node is lost, each must be
 * retried, even while later ones are still outstanding.
 */
for (const [where, nodes] of [
  ['an owner', 3],
  ['a node that holds no replica', 5],
] as const) {
  test(`Paxos writes forwarded to a node that fails are completed in order by another node (sent to ${where})`, (t) => {
    const world = new SimWorld(1);
    const cluster = new SimCluster(world, { nodes });
    cluster.start();
    cluster.awaitReady();
    const key = keyAt(cluster, nodes === 3);
    const session = new SimSession(cluster);
    const connection = session.to('n1');
    // The first write makes n2 the key's proposer.
    const fields = {
      namespace: Namespace.key,
      key: Buffer.from(key),
      ttlMs: 0,
      isRepeated: false,
      expected: undefined,
    };
    const first = session.to('n2');
    first.serial(Opcode.set, { ...fields, id: clientOperationId(++first.counter, 3, 4), value: fields.key }, () => {});
    world.run(world.nowMs + 100);
    world.cut('n1', 'n2');
    const answers: string[] = [];
    for (let count = 1; count <= 5; count++) {
      connection.counter++;
      const request = {
        ...fields,
        id: clientOperationId(connection.counter, 1, 2),
        value: Buffer.from(`value-${count}`),
      };
      connection.serial(Opcode.set, request, ({ error }) => answers.push(`${count} ${error?.code ?? 'done'}`), 20_000);
    }
    // The node must fail before its silence has sent the writes another way.
    world.run(world.nowMs + 40);
    t.deepEqual(answers, []);
    cluster.crash('n2');
    t.true(world.runUntil(() => answers.length === 5, world.nowMs + 20_000));
    t.deepEqual(answers, ['1 done', '2 done', '3 done', '4 done', '5 done']);
    t.is(session.get('n3', key).value, 'value-5');
  });
}

/** A key whose proposer is n2; `isOwned` says whether n1 is one of its replicas. */
function keyAt(cluster: SimCluster, isOwned: boolean): string {
  const [first, second] = ['n1', 'n2'].map((name) => cluster.node(name).number);
  for (let index = 0; ; index++) {
    const key = `key-${index}`;
    const replicas = cluster.node('n1').replication?.sets.preferenceListOfHash(hashOf(cluster, key));
    if (replicas?.[0] === second && replicas.includes(first) === isOwned) return key;
  }
}
