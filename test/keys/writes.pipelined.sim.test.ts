import { Namespace } from '@memdb/protocol';
import test from 'ava';
import { RecordKind } from '../../src/model/record.js';
import type { Store } from '../../src/storage/store.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * A write at `all` is superseded by another node's newer version. It must not be stamped again above a later write of
 * the same connection, which is already acknowledged because it needed only one replica.
 */
test('a retried write does not overwrite a later write that its connection made at a weaker consistency level', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const [first, second] = [session.to('n1'), session.to('n2')];
  world.run(world.nowMs + 2000);
  // n2 has a newer version, which n1 learns of only from the refusal of its own write.
  world.cut('n2', 'n1', { oneWay: true });
  second.counter = 10_000;
  second.set('key', 'of somebody else', LEVEL.one, () => {});
  world.run(world.nowMs + 50);
  const stamps: number[] = [];
  let unknown = 0;
  first.set('key', 'earlier', LEVEL.all, ({ error, counter }) => {
    if (error === undefined) stamps[0] = counter;
    else if (error.outcome === 'unknown') unknown++;
  });
  first.set('key', 'later', LEVEL.one, ({ counter }) => {
    stamps[1] = counter;
  });
  world.run(world.nowMs + 200);
  world.heal();
  world.run(world.nowMs + 3000);
  t.true(stamps[1] > 0);
  t.true(unknown === 1 || stamps[0] < stamps[1], `stamps ${stamps}`);
  t.not(session.get('n3', 'key').value, 'earlier');
});

test('a write that promises refuse goes to no round after a later, weaker one was acknowledged', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const client = session.to('n1');
  world.run(world.nowMs + 2000);
  const { key, hash, bytes } = keyWithReplicas(cluster, () => true);
  const ballot = { counter: 1, node: cluster.node('n2').number, generation: 0 };
  for (const name of ['n2', 'n3']) {
    cluster.node(name).replication?.serial.acceptor.prepare(Namespace.key, hash, bytes, ballot, () => {});
    world.cut(name, 'n1', { oneWay: true });
  }
  const outcomes: string[] = [];
  client.set(key, 'earlier', LEVEL.quorum, ({ error }) => outcomes.push(`earlier ${error?.outcome ?? 'done'}`));
  client.set(key, 'later', LEVEL.one, ({ error }) => outcomes.push(`later ${error?.outcome ?? 'done'}`));
  world.run(world.nowMs + 50);
  world.heal();
  world.run(world.nowMs + 3000);
  t.deepEqual(outcomes, ['later done', 'earlier unknown']);
  t.not(session.get('n3', key).value, 'earlier');
});

test('a retried write stays below a later, weaker one that the log no longer shows', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const [first, second] = [session.to('n1'), session.to('n2')];
  world.run(world.nowMs + 2000);
  for (const other of ['n2', 'n3']) world.cut(other, 'n1', { oneWay: true });
  second.counter = 10_000;
  second.set('key', 'of somebody else', LEVEL.quorum, () => {});
  world.run(world.nowMs + 20);
  let outcome: string | undefined;
  first.set('key', 'earlier', LEVEL.all, ({ error }) => {
    outcome = error?.message ?? 'acknowledged';
  });
  first.delete('key', LEVEL.one, () => {});
  world.run(world.nowMs + 50);
  // As after the purge of that deletion.
  const store = cluster.node('n1').store as Store;
  const lookup = store.lookup.bind(store);
  store.lookup = (...key) => lookup(...key) && store.found.kind !== RecordKind.tombstone && store.found.node === 1;
  world.heal();
  world.runUntil(() => outcome !== undefined, world.nowMs + 3000);
  t.regex(`${outcome}`, /a later write of this connection/);
});
