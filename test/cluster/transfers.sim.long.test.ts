import { encodeTopology } from '@memdb/protocol';
import test from 'ava';
import {
  abortReconfiguration,
  beginReconfiguration,
  type ReconfigurationRequest,
} from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { replicasOf } from '../harness/simulator/checks/replica-versions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

interface Stage {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly session: SimSession;
  readonly reconfiguration: SimReconfiguration;
}

/** Three nodes that form a cluster, and others that wait to join. */
function staged(seed: number, nodes = 4): Stage {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes, initialMembers: 3 });
  const initialMembers = ['n1', 'n2', 'n3'];
  cluster.start(initialMembers);
  cluster.awaitReady(initialMembers);
  // The tests admit joining nodes explicitly, so automatic reconfiguration is stopped.
  for (const name of initialMembers) cluster.node(name).reconfigurer?.stop();
  cluster.start(cluster.names.slice(initialMembers.length));
  return { world, cluster, session: new SimSession(cluster), reconfiguration: new SimReconfiguration(cluster) };
}

function fill(session: SimSession, keys: number, value = 'v'): string[] {
  const names = Array.from({ length: keys }, (_, index) => `key-${index}`);
  for (const name of names) session.set('n1', name, `${value} ${name}`);
  return names;
}

test('a joining node receives its partitions, and reads find the data there', (t) => {
  const { cluster, session, reconfiguration, world } = staged(1);
  const keys = fill(session, 200);
  reconfiguration.begin('n1', [reconfiguration.joinOf('n4')], cluster.names);
  reconfiguration.awaitComplete(cluster.names);
  reconfiguration.commit('n2', cluster.names);
  for (const key of keys) {
    t.is(session.get('n4', key, LEVEL.quorum).value, `v ${key}`);
    for (const version of replicasOf(world, cluster, key))
      t.true(version !== 'down' && version.text() === `v ${key}`, key);
  }
  for (const name of ['n1', 'n2', 'n3']) reconfiguration.awaitDrained(name);
});

test('transfer progress reports the bytes received for a reconfiguration, both while it is pending and after', (t) => {
  const { cluster, session, reconfiguration } = staged(3);
  const { names } = cluster;
  const bytesTaken = (): number => reconfiguration.transfers('n4').progress().bytesTaken;
  fill(session, 100);
  move(reconfiguration, [reconfiguration.joinOf('n4')], names);
  const joined = bytesTaken();
  t.true(joined > 0);
  reconfiguration.begin('n1', [reconfiguration.leaveOf('n2')], names);
  reconfiguration.awaitComplete(names);
  const total = cluster.ports('n4').telemetry.metric('transfer_bytes_total') ?? 0;
  t.true(bytesTaken() > 0);
  t.is(bytesTaken(), total - joined);
});

test('a leaving node hands over its partitions, and holds nothing in the end', (t) => {
  const { cluster, session, reconfiguration, world } = staged(2);
  const { names } = cluster;
  const keys = fill(session, 100);
  move(reconfiguration, [reconfiguration.joinOf('n4')], names);
  move(reconfiguration, [reconfiguration.leaveOf('n2')], names);
  reconfiguration.awaitDrained('n2');
  t.is(keysAt(cluster, 'n2'), 0);
  for (const key of keys) {
    const versions = replicasOf(world, cluster, key);
    t.deepEqual(versions.map((version) => version !== 'down' && version.node).sort(), ['n1', 'n3', 'n4']);
    t.true(versions.every((version) => version !== 'down' && version.text() === `v ${key}`));
  }
});

test('a transfer resumes where it stopped after the joining node or a source crashes', (t) => {
  for (const victim of ['n4', 'n1', 'n2', 'n3']) {
    const { cluster, session, reconfiguration, world } = staged(3);
    const { names } = cluster;
    fill(session, 300, 'x'.repeat(5000));
    reconfiguration.begin('n1', [reconfiguration.joinOf('n4')], names);
    // The joining node has a `Transfers` component from now on.
    for (const name of names) slow(cluster, name);
    for (let again = 0; again < 2; again++) {
      world.run(world.nowMs + 60);
      if (again === 0) t.false(reconfiguration.areComplete(names), `${victim}: it was too fast to be interrupted`);
      cluster.crash(victim, { powerLoss: true });
      cluster.start([victim]);
      cluster.awaitReady(['n1', 'n2', 'n3']);
      // A joining node is not ready, but resumes its transfers.
      const hasResumed = (): boolean => cluster.node(victim).transfers !== undefined;
      t.true(world.runUntil(hasResumed, world.nowMs + 20_000));
    }
    for (const name of names) reconfiguration.transfers(name).bytesPerSecond = 100_000_000;
    reconfiguration.awaitComplete(names);
    reconfiguration.commit('n1', names);
    t.is(session.get('n4', 'key-299').value?.length, 5000 + ' key-299'.length);
  }
});

test('partitions are not copied from replicas that are unaware of the reconfiguration, so no write is lost', (t) => {
  const { cluster, session, reconfiguration, world } = staged(8);
  fill(session, 100);
  const late: (() => void)[] = [];
  for (const name of ['n2', 'n3']) {
    // As when the log has no space for an epoch: it is known, but not entered.
    const epochs = reconfiguration.epochs(name);
    const learn = epochs.learnDecidedEpoch.bind(epochs);
    epochs.learnDecidedEpoch = (encoded) => {
      late.push(() => learn(encoded));
    };
  }
  const { current } = reconfiguration.epochs('n1');
  reconfiguration.epochs('n1').propose(beginReconfiguration(current, [reconfiguration.joinOf('n4')]));
  t.true(world.runUntil(() => cluster.node('n4').topology?.epoch === current.epoch + 1, world.nowMs + 20_000));
  for (let index = 0; index < 20; index++) {
    world.run(world.nowMs + 100);
    t.is(session.set('n2', `late-${index}`, 'v').error, undefined);
  }
  for (const name of ['n1', 'n4']) t.is(reconfiguration.transfers(name).progress().filled, 0, name);
  for (const name of ['n2', 'n3']) Reflect.deleteProperty(reconfiguration.epochs(name), 'learnDecidedEpoch');
  for (const learn of late) learn();
  reconfiguration.awaitComplete(cluster.names);
  reconfiguration.commit('n1', cluster.names);
  for (let index = 0; index < 20; index++) t.is(session.get('n4', `late-${index}`).value, 'v');
});

test('transfers stop while a reconfiguration is paused, and continue when it is resumed', (t) => {
  const { cluster, session, reconfiguration, world } = staged(4);
  const { names } = cluster;
  fill(session, 300, 'x'.repeat(5000));
  for (const name of names) slow(cluster, name);
  reconfiguration.begin('n1', [reconfiguration.joinOf('n4')], names);
  reconfiguration.pause('n2', true, names);
  for (const name of names) reconfiguration.transfers(name).bytesPerSecond = 100_000_000;
  const before = reconfiguration.transfers('n4').progress();
  world.run(world.nowMs + 20_000);
  t.deepEqual(reconfiguration.transfers('n4').progress(), before);
  t.true(before.filled < before.partitions);
  reconfiguration.pause('n3', false, names);
  reconfiguration.awaitComplete(names);
});

test('data copied for an aborted reconfiguration is dropped, and does not count for the next one', (t) => {
  const { cluster, session, reconfiguration, world } = staged(5, 5);
  const { names } = cluster;
  const keys = fill(session, 100);
  move(reconfiguration, [reconfiguration.joinOf('n4'), reconfiguration.joinOf('n5')], names);
  for (const name of names) reconfiguration.awaitDrained(name);
  const heavier = (weight: number): ReconfigurationRequest => ({
    kind: 'weigh',
    node: cluster.node('n4').number,
    weight,
  });
  const owned = keysAt(cluster, 'n4');
  reconfiguration.begin('n1', [heavier(4)], names);
  reconfiguration.awaitComplete(names);
  t.true(keysAt(cluster, 'n4') > owned);
  reconfiguration.abort('n1', names);
  // Deleted and purged while n4 is not their replica: the data that it had received must not come back.
  for (const key of keys) session.delete('n1', key);
  t.true(
    world.runUntil(() => ['n1', 'n2', 'n3', 'n4', 'n5'].every((name) => purged(cluster, name)), world.nowMs + 60_000),
  );
  reconfiguration.begin('n2', [heavier(4)], names);
  reconfiguration.awaitComplete(names);
  reconfiguration.commit('n3', names);
  for (const name of names) t.is(cluster.node(name).store?.stats().keys, 0, name);
});

test('a node that is logging the next reconfiguration takes no more data of the aborted one', (t) => {
  const { cluster, session, reconfiguration, world } = staged(5);
  move(reconfiguration, [reconfiguration.joinOf('n4')], cluster.names);
  fill(session, 100);
  world.run(world.nowMs + 2000);
  const owned = keysAt(cluster, 'n4');
  const heavier: ReconfigurationRequest = { kind: 'weigh', node: cluster.node('n4').number, weight: 4 };
  reconfiguration.begin('n1', [heavier], ['n4']);
  const [epochs, store] = [reconfiguration.epochs('n4'), cluster.node('n4').store];
  // Its sync hangs, and the others have not heard of the abort.
  Object.assign(store ?? {}, { syncNow: () => {} });
  epochs.learnDecidedEpoch(encodeTopology(beginReconfiguration(abortReconfiguration(epochs.current), [heavier])));
  fill(session, 100, 'later');
  world.run(world.nowMs + 2000);
  t.is(keysAt(cluster, 'n4'), owned);
});

test('a node that lost its partitions while it was down hands over writes that only it has before dropping them', (t) => {
  const { cluster, session, reconfiguration, world } = staged(6, 6);
  const names = ['n1', 'n2', 'n4', 'n5', 'n6'];
  move(reconfiguration, [reconfiguration.joinOf('n4')], ['n1', 'n2', 'n3', 'n4']);
  const keys = Array.from({ length: 40 }, (_, index) => `key-${index}`);
  const { number } = cluster.node('n3');
  const owned = keys.filter((key) =>
    replicasOf(world, cluster, key).some((held) => held !== 'down' && held.node === 'n3'),
  );
  for (const name of ['n1', 'n2', 'n4']) cluster.crash(name);
  for (const key of owned) t.is(session.set('n3', key, `only ${key}`, LEVEL.one).error, undefined);
  cluster.crash('n3');
  cluster.start(['n1', 'n2', 'n4']);
  cluster.awaitReady(['n1', 'n2', 'n4']);
  move(
    reconfiguration,
    [reconfiguration.joinOf('n5'), reconfiguration.joinOf('n6'), { kind: 'weigh', node: number, weight: 0.05 }],
    names,
  );
  const lost = owned.filter((key) => !replicasOf(world, cluster, key).some((held) => held === 'down'));
  t.true(lost.length > 0);
  // Nothing may be purged until n3 has reported that it has dropped the partitions.
  for (const key of lost) t.true(session.get('n1', key).absent);
  cluster.start(['n3']);
  cluster.awaitReady();
  reconfiguration.awaitDrained('n3');
  for (const key of lost) t.is(session.get('n1', key).value, `only ${key}`);
});

test('tombstones of a partition are not purged while an unreachable former replica still holds its data', (t) => {
  const { cluster, session, reconfiguration, world } = staged(7, 4);
  const keys = fill(session, 60);
  cluster.crash('n3');
  const others = ['n1', 'n2', 'n4'];
  move(
    reconfiguration,
    [reconfiguration.joinOf('n4'), { kind: 'weigh', node: cluster.node('n3').number, weight: 0.05 }],
    others,
  );
  const moved = keys.filter((key) => !replicasOf(world, cluster, key).includes('down'));
  t.true(moved.length > 0);
  for (const key of moved) session.delete('n1', key);
  world.run(world.nowMs + 30_000);
  for (const key of moved) {
    t.true(
      replicasOf(world, cluster, key).every((held) => held !== 'down' && !held.absent),
      key,
    );
  }
  cluster.start(['n3']);
  cluster.awaitReady();
  t.true(
    world.runUntil(
      () => moved.every((key) => replicasOf(world, cluster, key).every((held) => held !== 'down' && held.absent)),
      world.nowMs + 60_000,
    ),
  );
  for (const key of moved) t.true(session.get('n3', key).absent);
});

/** Runs a reconfiguration from beginning to end. */
function move(
  reconfiguration: SimReconfiguration,
  requests: readonly ReconfigurationRequest[],
  names: readonly string[],
): void {
  reconfiguration.begin(names[0], requests, names);
  reconfiguration.awaitComplete(names);
  reconfiguration.commit(names[0], names);
}

function keysAt(cluster: SimCluster, name: string): number {
  const stats = cluster.node(name).store?.stats();
  return (stats?.keys ?? 0) + (stats?.tombstones ?? 0);
}

function purged(cluster: SimCluster, name: string): boolean {
  return keysAt(cluster, name) === 0;
}

function slow(cluster: SimCluster, name: string): void {
  const { transfers } = cluster.node(name);
  if (transfers !== undefined) transfers.bytesPerSecond = 2_000_000;
}
