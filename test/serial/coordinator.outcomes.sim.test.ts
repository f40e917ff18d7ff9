import { clientOperationId, encodeTopology, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { preferenceListOf } from '../../src/cluster/epochs/epoch-roles.js';
import type { BareReply } from '../harness/simulator/actors/bare-client.js';
import { type HashedKey, hashedKey } from '../harness/simulator/checks/hashed-key.js';
import { SerialStage } from '../harness/simulator/world/serial-stage.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * A node proposes an operation, is no longer a replica of the key in the next epoch, and cannot reach any replica. Its
 * proposal may have been decided, so the outcome must be unknown.
 */
test('a Paxos write proposed before a change of replicas is never reported as "not applied"', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4 });
  cluster.start();
  cluster.awaitReady();
  const others = ['n2', 'n3', 'n4'];
  const change = new SimReconfiguration(cluster);
  change.begin('n2', [change.leaveOf('n1')], cluster.names);
  change.awaitComplete(cluster.names);
  const moving = movingKey(cluster);
  const client = new SimSession(cluster).to('n1');
  client.counter = 1000;
  let reply: BareReply | undefined;
  const write = {
    namespace: Namespace.key,
    key: moving.bytes,
    ttlMs: 0,
    id: clientOperationId(1000, 1, 2),
    isRepeated: false,
    expected: undefined,
    value: Buffer.from('written'),
  };
  client.serial(
    Opcode.set,
    write,
    (given) => {
      reply = given;
    },
    20_000,
  );
  const isAccepted = (): boolean => others.some((name) => acceptedBy(cluster, name, moving) === 'written');
  t.true(world.runUntil(isAccepted, world.nowMs + 1000));
  // Their replies are not delivered, and neither is anything that n1 sends from now on.
  for (const name of others) world.cut('n1', name);
  change.commit('n2', others);
  const { membership } = cluster.node('n1');
  t.true(
    world.runUntil(
      () => !others.some((name) => membership?.reachable(cluster.node(name).number)),
      world.nowMs + 10_000,
    ),
  );
  t.is(reply, undefined);
  const { topology } = cluster.node('n2');
  if (topology === undefined) throw new Error('n2 has no topology');
  cluster.node('n1').epochs?.learnDecidedEpoch(encodeTopology(topology));
  t.true(world.runUntil(() => reply !== undefined, world.nowMs + 20_000));
  t.not(reply?.error, undefined);
  t.is(reply?.error?.outcome, 'unknown', `${reply?.error?.code} ${reply?.error?.message}`);
});

test('a Paxos write that times out during its first proposal has an unknown outcome', (t) => {
  const stage = new SerialStage(1);
  const [proposer, ...others] = stage.replicas;
  stage.swap(proposer, undefined, 'old');
  const releases = others.map((name) => stage.stall(proposer, name));
  t.like(stage.replyTo(stage.cas(proposer, 'old', 'new', 20)).error, { code: 'timeout', outcome: 'unknown' });
  for (const release of releases) release();
  t.is(stage.read(proposer).value, 'new');
});

function acceptedBy(cluster: SimCluster, name: string, { hash, bytes, view }: HashedKey): string | undefined {
  const state = cluster.node(name).store?.serial.read(Namespace.key, hash, view, 0, bytes.length);
  return state === undefined ? undefined : Buffer.from(state.value).toString();
}

/** A key whose first replica is n1, until n1 has left. */
function movingKey(cluster: SimCluster): HashedKey {
  const { topology } = cluster;
  if (topology === undefined) throw new Error('there is no topology');
  for (let index = 0; index < 1000; index++) {
    const hashed = hashedKey(`key-${index}`, topology);
    if (preferenceListOf(topology.owners, topology.replicas, hashed.partition)[0] === cluster.node('n1').number)
      return hashed;
  }
  throw new Error('no such key');
}
