import { clientOperationId, Namespace, Opcode, SerialContent, type SerialState } from '@memdb/protocol';
import test from 'ava';
import { isFirmState } from '../../src/model/acceptor-rules.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { type HashedKey, keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const INITIAL_MEMBERS = ['n1', 'n2', 'n3'];

/** The test drives each reconfiguration itself. */
function threeMembersAndASpare() {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3 });
  cluster.start(INITIAL_MEMBERS);
  cluster.awaitReady(INITIAL_MEMBERS);
  for (const name of INITIAL_MEMBERS) cluster.node(name).reconfigurer?.stop();
  cluster.start(['n4']);
  return { world, cluster, session: new SimSession(cluster), change: new SimReconfiguration(cluster) };
}

test('a proposal accepted by one node does not overwrite a write acknowledged by new replicas', (t) => {
  const { world, cluster, session, change } = threeMembersAndASpare();
  const key = keyWithReplicas(cluster, ([first]) => first === 'n3');
  const client = session.to('n3');

  // n3 has the promise of n1 alone, stores its own Accept, and restarts before n1 has that.
  for (const name of ['n2', 'n4']) world.cut('n3', name);
  const request = { namespace: Namespace.key, key: key.bytes, ttlMs: 0, isRepeated: false, expected: undefined };
  const id = clientOperationId(++client.counter, 1, 2);
  client.serial(Opcode.cas, { ...request, id, value: Buffer.from('lone') }, () => {});
  t.true(world.runUntil(() => isFirmState(stateAt(cluster, 'n3', key)), world.nowMs + 2000));
  world.cut('n3', 'n1');
  world.run(world.nowMs + 100);
  cluster.crash('n3');
  for (const name of ['n1', 'n2']) world.reset('n3', name);
  cluster.start(['n3']);

  // n4 replaces n1, the only other replica that has promised.
  change.begin('n1', [change.joinOf('n4'), change.leaveOf('n1')], ['n1', 'n2', 'n4']);
  change.awaitComplete(['n2', 'n4']);
  t.deepEqual(stateAt(cluster, 'n4', key).promised, stateAt(cluster, 'n3', key).accepted);
  world.heal('n3', 'n1');
  world.runUntil(() => cluster.node('n3').topology?.pending !== undefined, world.nowMs + 20_000);
  change.awaitComplete(['n2', 'n3', 'n4']);
  change.commit('n1', ['n1', 'n2', 'n4']);

  // The first write makes n2 extend its lease.
  session.set('n2', 'other', '');
  world.run(world.nowMs + 100);
  t.is(session.set('n2', key.key, 'acknowledged').error, undefined);
  world.heal();
  world.run(world.nowMs + 10_000);
  t.is(session.get('n4', key.key).value, 'acknowledged');
});

test('a proposal accepted by two of five replicas does not count as chosen once the replication factor is three', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 5, replicationFactor: 5 });
  cluster.start();
  cluster.awaitReady();
  const change = new SimReconfiguration(cluster);
  const key = keyWithReplicas(cluster, ([first]) => first === 'n1');
  const acceptorOf = (name: string) => cluster.node(name).replication?.serial.acceptor;
  const propose = (counter: number, promisers: string[], voters: string[]): void => {
    const ballot = { counter, node: cluster.node('n1').number, generation: 0 };
    const state = { ...stateAt(cluster, 'n5', key), promised: ballot, accepted: ballot, isVote: true };
    const proposal = { ...state, content: SerialContent.value, stamp: ballot, value: Buffer.from(`ballot ${counter}`) };
    for (const name of promisers) acceptorOf(name)?.prepare(Namespace.key, key.hash, key.bytes, ballot, () => {});
    for (const name of voters) acceptorOf(name)?.accept(Namespace.key, key.hash, key.bytes, proposal, () => {});
  };
  for (const name of cluster.names) cluster.node(name).lamport?.observe(1000);
  // Anti-entropy would spread the proposals before the reconfiguration does.
  for (const name of cluster.names) cluster.node(name).replication?.antiEntropy.stop();
  propose(100, ['n1', 'n2', 'n3'], ['n1', 'n2']);
  propose(200, ['n3', 'n4', 'n5'], ['n3']);
  for (const name of ['n1', 'n2']) world.cut('n3', name);
  const smaller = [{ kind: 'replicate', replicationFactor: 3 } as const, change.leaveOf('n4'), change.leaveOf('n5')];
  change.begin('n4', smaller, cluster.names);
  change.awaitComplete(['n1', 'n2', 'n3']);
  change.commit('n4', cluster.names);

  const session = new SimSession(cluster);
  const first = session.get('n1', key.key, LEVEL.serial).value;
  world.heal();
  world.cut('n3', 'n1');
  world.run(world.nowMs + 3000);
  t.not(first, undefined);
  t.is(session.get('n3', key.key, LEVEL.serial).value, first);
});

test('a new replica that has made a promise gets the plain value under the promises of the old ones', (t) => {
  const { cluster, session, change } = threeMembersAndASpare();
  const key = keyWithReplicas(cluster, () => true);
  t.is(session.set('n1', key.key, 'acknowledged', LEVEL.all).error, undefined);

  // The proposer ends after its Prepare, which reaches n4 before the partition does.
  const ballot = { counter: 1000, node: cluster.node('n1').number, generation: 0 };
  const promise = (name: string): void =>
    cluster.node(name).replication?.serial.acceptor.prepare(Namespace.key, key.hash, key.bytes, ballot, () => {});
  for (const name of INITIAL_MEMBERS) promise(name);
  change.begin('n1', [change.joinOf('n4'), change.leaveOf('n1')], ['n4']);
  promise('n4');
  t.deepEqual(
    [stateAt(cluster, 'n4', key).promised, stateAt(cluster, 'n4', key).content],
    [ballot, SerialContent.never],
  );
  change.awaitComplete(['n2', 'n3', 'n4']);
  t.is(Buffer.from(stateAt(cluster, 'n4', key).value).toString(), 'acknowledged');
});

function stateAt(cluster: SimCluster, name: string, { hash, view, bytes }: HashedKey): SerialState {
  const { store } = cluster.node(name);
  if (store === undefined) throw new Error(`${name} has no store`);
  return store.serial.read(Namespace.key, hash, view, 0, bytes.length);
}
