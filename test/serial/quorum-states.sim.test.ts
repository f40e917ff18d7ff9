import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { pass, withClient } from '../client/support/client-stage.js';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import {
  keysBeside,
  metricSum,
  partitionOf,
  runUntilQuiet,
  storeOf,
  tombstones,
} from '../harness/simulator/world/sim-anti-entropy.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const KEYS = Array.from({ length: 20 }, (_, index) => `key-${index}`);

interface Running {
  readonly cluster: SimCluster;
  readonly world: SimWorld;
  readonly session: SimSession;
}

function running(seed: number): Running {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  return { cluster, world, session: new SimSession(cluster) };
}

/** The number of serial keys, summed over all nodes. */
function serialKeys(cluster: SimCluster): number {
  return cluster.names.reduce((sum, name) => sum + storeOf(cluster, name).serial.keys, 0);
}

test('linearizable reads of an expiring non-Paxos key create no Paxos state, before or after it expires', (t) => {
  const { cluster, world, session } = running(1);
  for (const key of KEYS) t.is(session.set('n1', key, 'v', LEVEL.all, 10_000).error, undefined);
  for (const key of KEYS) for (const name of cluster.names) t.is(session.get(name, key, LEVEL.serial).value, 'v');
  world.run(world.nowMs + 11_000);
  for (const key of KEYS) for (const name of cluster.names) t.true(session.get(name, key, LEVEL.serial).absent);
  t.is(serialKeys(cluster), 0);
  // So they are purged like any other.
  t.true(runUntilQuiet(world, () => metricSum(cluster, 'audit_purged_total') === 3 * KEYS.length, 150_000));
});

test('a serial read finds a serial key absent as soon as it has expired', (t) =>
  withClient({}, async (db, cluster) => {
    const serial = { consistency: 'serial' } as const;
    for (const key of KEYS.slice(0, 5)) {
      // The first write is an opening. Only a later state can be read without a round.
      await db.set(key, 'first', serial);
      await db.set(key, 'v', { ...serial, ttlMs: 300 });
      t.is(await db.get(key, serial), 'v');
      await pass(cluster, 300);
      t.is(await db.get(key, serial), undefined);
    }
  }));

test('once a serial read finds a value expired, no later one returns it, despite clock skew', (t) => {
  const { cluster, world, session } = running(2);
  world.jumpWallClock('n1', -20_000);
  for (const key of KEYS) t.is(session.set('n1', key, 'v', LEVEL.all, 5_000).error, undefined);
  const gone = new Set<string>();
  for (let step = 0; step < 40; step++) {
    for (const key of KEYS) {
      const { value } = session.get(world.random.pick(cluster.names), key, LEVEL.serial);
      if (gone.has(key)) t.is(value, undefined);
      if (value === undefined) gone.add(key);
    }
    world.run(world.nowMs + 1000);
  }
  t.is(gone.size, KEYS.length);
});

test('a compare-and-set at a replica with a slow clock does not see a value already read as expired', (t) => {
  const { cluster, world, session } = running(4);
  world.jumpWallClock('n1', -60_000);
  for (const key of KEYS) t.is(session.set('n1', key, 'v', LEVEL.all, 30_000).error, undefined);
  for (const name of ['n2', 'n3']) world.cut('n1', name);
  // The others take over the keys of n1, and find them expired. n1 is isolated, so it uses its own clock.
  world.run(world.nowMs + 35_000);
  for (const key of KEYS) t.true(session.get('n2', key, LEVEL.serial).absent);
  t.is(serialKeys(cluster), 0);
  world.heal();
  t.true(world.runUntil(() => cluster.node('n1').membership?.reachable(2) === true, world.nowMs + 10_000));
  const client = session.to('n1');
  for (const key of KEYS) {
    const id = clientOperationId(++client.counter, 1, 2);
    const [expected, value] = [Buffer.from('v'), Buffer.from('w')];
    const replies: BareReply[] = [];
    const request = { namespace: Namespace.key, key: Buffer.from(key), ttlMs: 0, id, isRepeated: false };
    client.serial(Opcode.cas, { ...request, expected, value }, (reply) => replies.push(reply));
    world.runUntil(() => replies.length > 0, world.nowMs + 10_000);
    t.like(replies[0].cas, { applied: false, actual: undefined });
  }
});

test('linearizable reads of absent keys create no Paxos state when replicas purge at different times', (t) => {
  const { cluster, world, session } = running(3);
  const [deleted, ...never] = keysBeside(cluster, 'k', 'beside', 400);
  const partition = partitionOf(cluster, 'k');
  const watermarks = (): number =>
    new Set(cluster.names.map((name) => storeOf(cluster, name).partitionVersions.watermarkOf(partition).counter)).size;
  for (let round = 0; round < 5; round++) {
    session.set('n1', deleted, 'v', LEVEL.all);
    session.delete('n1', deleted, LEVEL.all);
    // One of them has purged the deletion, and another one has not.
    t.true(world.runUntil(() => watermarks() > 1, world.nowMs + 40_000));
    while (watermarks() > 1) {
      for (const key of [deleted, never.pop() ?? 'k']) {
        for (const name of cluster.names) t.true(session.get(name, key, LEVEL.serial).absent);
      }
    }
    t.true(world.runUntil(() => tombstones(cluster) === 0, world.nowMs + 40_000));
  }
  t.is(serialKeys(cluster), 0);
});
