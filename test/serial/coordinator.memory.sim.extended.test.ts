import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { PENDING_PAXOS_VALUE_BYTES_MAX } from '../../src/model/limits.js';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { hashOf } from '../harness/simulator/world/sim-anti-entropy.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('pending serial writes with long values stay within their memory budget, whether local or forwarded', (t) => {
  const MiB = 2 ** 20;
  const world = new SimWorld(21);
  // With a small TCP window, the values would arrive no faster than their rounds end.
  world.network.behaviour.windowBytes = 8 * MiB;
  const cluster = new SimCluster(world, { nodes: 3, segmentBytes: 16 * MiB, valueBytesMax: 8 * MiB });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const client = session.to('n1');
  const preferred = cluster.node('n1').number;
  // Leaves space for the key and the headers.
  const value = new Uint8Array(8 * MiB - 1024);
  // Rounds take a while.
  for (const name of cluster.names) Object.assign(world.disk(name).behaviour, { syncMsMin: 1000, syncMsMax: 1000 });
  for (const isHere of [true, false]) {
    const { sets } = cluster.node('n1').replication ?? t.fail();
    const keys = Array.from({ length: 100 }, (_, index) => `${isHere}-${index}`).filter((key) => {
      return (sets.preferenceListOfHash(hashOf(cluster, key))[0] === preferred) === isHere;
    });
    const replies: BareReply[] = [];
    const sent = Math.floor(PENDING_PAXOS_VALUE_BYTES_MAX / value.length) + 4;
    // A first write makes the first replica of each key its proposer.
    for (const key of keys.slice(0, sent)) {
      const first = session.to(cluster.nameOf(sets.preferenceListOfHash(hashOf(cluster, key))[0]) ?? t.fail());
      const request = { namespace: Namespace.key, key: Buffer.from(key), ttlMs: 0, isRepeated: false };
      const id = clientOperationId(++first.counter, 3, 4);
      first.serial(Opcode.set, { ...request, id, expected: undefined, value: request.key }, () => {}, 60_000);
    }
    world.run(world.nowMs + 20_000);
    for (const key of keys.slice(0, sent)) {
      const request = { namespace: Namespace.key, key: Buffer.from(key), ttlMs: 0, isRepeated: false };
      const id = clientOperationId(++client.counter, 1, 2);
      client.serial(Opcode.set, { ...request, id, expected: undefined, value }, (reply) => replies.push(reply), 60_000);
    }
    // A read carries no value, so it is admitted.
    const reads: BareReply[] = [];
    client.get(keys[sent], LEVEL.serial, (reply) => reads.push(reply), 60_000);
    t.true(world.runUntil(() => replies.length === sent && reads.length === 1, world.nowMs + 60_000));
    t.is(reads[0]?.error, undefined);
    const refused = replies.filter(({ error }) => error !== undefined);
    t.is(refused.length, 3, `${isHere}`);
    for (const { error } of refused) t.like(error, { code: 'overloaded', outcome: 'not-applied' });
  }
});
