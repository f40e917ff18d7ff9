import test from 'ava';
import { CLOCKS_APART_MS_MAX } from '../../src/model/fresh-expiry.js';
import { clientOn, pass, proposerOf, withClient } from '../client/support/client-stage.js';
import type { SimCluster } from '../harness/simulator/world/sim-cluster.js';

const KEYS = Array.from({ length: 40 }, (_, at) => `key:${at}`);

/** Counts the keys that become quorum reads of their own. */
function countSingleReads(cluster: SimCluster): { count: number } {
  const singles = { count: 0 };
  for (const name of cluster.names) {
    const reads = cluster.node(name).replication?.reads;
    const read = reads?.read.bind(reads);
    Object.assign(reads ?? {}, {
      read: (request: never) => {
        singles.count++;
        read?.(request);
      },
    });
  }
  return singles;
}

test('a getMany compares values, deletions, absent keys and serial strings together', (t) =>
  withClient({}, async (db, cluster) => {
    await db.setMany(KEYS.slice(0, 30).map((key) => [key, key]));
    await db.deleteMany(KEYS.slice(20, 25));
    await db.set(KEYS[25], 'expired', { ttlMs: 50 });
    for (const key of KEYS.slice(0, 5)) for (const _ of [1, 2]) await db.cas(key, key, key);
    await pass(cluster, 100 + CLOCKS_APART_MS_MAX);
    const singles = countSingleReads(cluster);
    t.deepEqual(
      (await db.getMany(KEYS)).map(({ value }) => value),
      KEYS.map((key, at) => (at < 20 || (at > 25 && at < 30) ? key : undefined)),
    );
    t.is(singles.count, 0);
  }));

test('single gets of two clients are compared too, and one whose replicas differ becomes a read of its own', (t) =>
  withClient({}, async (db, cluster) => {
    const clients = [db, await clientOn(cluster, 'other')];
    await db.setMany(KEYS.map((key) => [key, key]));
    const node = await proposerOf(db, cluster, KEYS[0]);
    await pass(cluster, 100);
    const singles = countSingleReads(cluster);
    t.deepEqual(await Promise.all(KEYS.map((key, at) => clients[at % 2].get(key))), KEYS);
    t.is(singles.count, 0);
    const { streams } = cluster.node(node).replication ?? t.fail();
    for (const stream of streams) stream?.close();
    await db.set(KEYS[0], 'new', { consistency: 'one' });
    await pass(cluster, 20);
    t.is(await db.get(KEYS[0]), 'new');
    t.is(singles.count, 1);
  }));

test('a getMany does not return a version that has replaced the compared one, and that only its node holds', (t) =>
  withClient({}, async (db, cluster) => {
    const { world, names } = cluster;
    const writer = await clientOn(cluster, 'writer');
    const node = await proposerOf(db, cluster, 'key');
    await db.set('key', 'old', { consistency: 'all' });
    const peers = names.filter((name) => name !== node);
    for (const peer of peers) world.network.link(peer, node).detour(20);
    const read = db.getMany(['key']);
    await pass(cluster, 10);
    for (const peer of peers) world.cut(node, peer, { oneWay: true });
    await writer.set('key', 'new', { consistency: 'one' });
    const healed = pass(cluster, 40).then(() => {
      world.heal();
      return world.nowMs;
    });
    const [{ value }] = await read;
    const answeredMs = world.nowMs;
    t.true(value === 'old' || answeredMs > (await healed), `${value}`);
  }));
