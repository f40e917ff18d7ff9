import type { Client } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import test from 'ava';
import { metricSum } from '../harness/simulator/world/sim-anti-entropy.js';
import type { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { clientOn, failureOf, pass, proposerOf, withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

/** `node` is the first replica of every key. The key `key` has the value `old`. */
function withTwoClients(program: (db: Client, other: Client, cluster: SimCluster, node: string) => Promise<void>) {
  return withClient({ hasOneOrder: true }, async (db, cluster) => {
    const other = await clientOn(cluster, 'other');
    await db.set('key', 'old');
    await program(db, other, cluster, await proposerOf(db, cluster, 'key'));
    cluster.world.heal();
    await other.close();
  });
}

const WRITES: Record<string, (db: Client) => Promise<unknown>> = {
  'a set': (db) => db.set('key', 'mine'),
  'a setMany': (db) => resultsOf(db.setMany([['key', 'mine']])).then(([{ error }]) => error && Promise.reject(error)),
  'two sets': (db) => Promise.all([db.set('key', 'first'), db.set('key', 'mine')]),
};

for (const [name, write] of Object.entries(WRITES)) {
  test(`${name} whose answer is late succeeds, and does not undo the write of another client`, (t) =>
    withTwoClients(async (db, other, cluster, node) => {
      cluster.world.network.link(node, 'client').detour(300);
      const call = write(db);
      await pass(cluster, 20);
      t.is(await other.get('key'), 'mine');
      await other.set('key', 'other');
      await call;
      t.is(await db.get('key'), 'other');
    }));

  test(`${name} that arrives late begins anew, after the write of another client`, (t) =>
    withTwoClients(async (db, other, cluster, node) => {
      cluster.world.network.link('client', node).detour(300);
      const call = write(db);
      await pass(cluster, 20);
      await other.set('key', 'other');
      await call;
      t.is(await db.get('key'), 'mine');
    }));
}

test('a set whose answer never comes ends as unknown if its key has changed, and a read behind it is in time', (t) =>
  withTwoClients(async (db, other, cluster, node) => {
    cluster.world.cut(node, 'client', { oneWay: true });
    const [failure, read] = [failureOf(db.set('key', 'mine')), db.get('key')];
    await pass(cluster, 20);
    await other.set('key', 'other');
    t.regex(await failure, /^operation-forgotten unknown: .*may have been applied/);
    t.is(await read, 'other');
  }));

test('a set is not sent again once its time limit has passed by the wall clock', (t) =>
  withTwoClients(async (db, other, cluster, node) => {
    cluster.world.cut('client', node);
    const failure = failureOf(db.set('key', 'mine'));
    await pass(cluster, 5);
    cluster.world.jumpWallClock('client', 40_000);
    cluster.world.reset('client', node);
    t.regex(await failure, /^\S+ unknown/);
    t.is(await other.get('key'), 'old');
  }));

test('a cas that has failed returns false, although a later write has cancelled its retry', (t) =>
  withTwoClients(async (db, _, cluster, node) => {
    await db.cas('key', 'old', 'serial');
    cluster.world.network.link(node, 'client').detour(300);
    const calls = [db.cas('key', 'next', 'never'), db.cas('key', 'serial', 'next')];
    t.deepEqual(await Promise.all(calls), [false, true]);
    t.is(await db.get('key'), 'next');
  }));

test('an add that has stopped waiting does not pass the deletion of its counter', (t) =>
  withClient(
    { hasOneOrder: true },
    async (db, cluster) => {
      const way = cluster.world.network.link('client', await proposerOf(db, cluster, 'key'));
      const counter = db.counter('visits', { consistency: 'serial' });
      way.detour(550);
      const calls = [counter.add(100n), counter.delete(), counter.add(5n)];
      await pass(cluster, 100);
      way.detour(900);
      await Promise.all(calls);
      t.is(await counter.get(), 5n);
    },
    { silentAfterMs: 5000 },
  ));

test('sets and gets that alternate outlast a pause of their distant node', (t) =>
  withTwoClients(async (db, _, cluster, node) => {
    const { world } = cluster;
    for (const name of cluster.names) world.network.link('client', name).detour(15);
    const values = Array.from({ length: 100 }, (_, at) => `${at}`);
    const pairs = Promise.all(
      values.map(async (value) => (await Promise.all([db.set('key', value), db.get('key')]))[1]),
    );
    await pass(cluster, 500);
    cluster.world.network.link(node, 'client').detour(300);
    t.deepEqual(await pairs, values);
  }));

test('a set of a key that a reply has shown to be serial is exact when its node is lost', (t) =>
  withTwoClients(async (db, other, cluster, node) => {
    await other.cas('key', 'old', 'serial');
    await db.set('key', 'known');
    cluster.world.cut(node, 'client', { oneWay: true });
    const call = db.set('key', 'mine');
    await pass(cluster, 20);
    t.is(await other.get('key'), 'mine');
    await other.set('key', 'other');
    cluster.world.reset('client', node);
    await call;
    t.is(await db.get('key'), 'other');
  }));

for (const store of [0, 3, 16, SPACE])
  test(`a typed write of ${titleOf(store)} keeps its place while its schema works`, (t) =>
    withClient({}, async (db, cluster) => {
      const validate = (value: unknown) =>
        pass(cluster, 50).then(() => (value === 'bad' ? { issues: [{ message: 'bad' }] } : { value }));
      const keys = storeOf(db, store);
      const typed = keys.json({ '~standard': { validate } });
      const results = await Promise.all([
        typed.setIfAbsent('key', 'first'),
        keys.get('key'),
        typed.set('key', 'bad').catch(({ code }) => code),
        typed.set('key', 'second'),
        keys.get('key'),
        keys.delete('key'),
      ]);
      t.deepEqual(results, [true, '"first"', 'bad-request', undefined, '"second"', undefined]);
      t.false(await keys.contains('key'));
    }));

test('no set of 64 callers of four clients on four hot keys fails when their node is killed', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const clients = await Promise.all(['a', 'b', 'c', 'd'].map((name) => clientOn(cluster, name)));
    const endMs = cluster.world.nowMs + 400;
    const callers = Array.from({ length: 64 }, async (_, caller) => {
      for (let at = caller >> 2; cluster.world.nowMs < endMs; at++)
        await clients[caller % 4].set(`hot-${at % 4}`, `${caller} ${at}`);
    });
    await pass(cluster, 250);
    cluster.crash(await proposerOf(db, cluster, 'hot-0'));
    await t.notThrowsAsync(Promise.all(callers));
    await Promise.all(clients.map((client) => client.close()));
  }));

for (const [pauseMs, mostRounds] of [
  [200, 0],
  [700, 1000],
])
  test(`a pause of ${pauseMs} ms amid a setMany of 2,000 keys costs at most ${mostRounds} rounds`, (t) =>
    withTwoClients(async (db, _, cluster, node) => {
      for (const name of cluster.names) cluster.world.network.link(name, 'client').detour(name === node ? pauseMs : 30);
      await db.setMany(Array.from({ length: 2000 }, (_, at) => [`key:${at}`, 'v']));
      const rounds = metricSum(cluster, 'serial_rounds_total');
      t.true(rounds <= mostRounds, `${rounds} rounds`);
    }));

test('a large setMany with a short time limit leaves a frozen node in time, and other calls go on beside its repeats', (t) =>
  withTwoClients(async (db, _, cluster, node) => {
    cluster.world.pause(node);
    const entries = Array.from({ length: 2000 }, (_, at) => [`key:${at}`, 'v'] as const);
    const batch = db.setMany(entries, { timeoutMs: 600 });
    await pass(cluster, 300);
    t.is(await db.get('key'), 'old');
    await batch;
    cluster.world.resume(node);
  }));

for (const fault of ['frozen', 'apart from its peers'])
  test(`a client that has just left a node that is ${fault} does not leave its successor for a short pause`, (t) =>
    withTwoClients(async (db, _, cluster, node) => {
      const { world } = cluster;
      const [, successor] = (await db.explain('key')).owners.map((owner) => cluster.nameOf(owner.node) as string);
      if (fault === 'frozen') world.pause(node);
      else for (const peer of cluster.names) if (peer !== node) world.cut(node, peer);
      await db.set('key', 'repeated');
      const { repeats } = db.stats;
      world.network.link(successor, 'client').detour(120);
      await db.set('next', 'v');
      t.is(db.stats.repeats, repeats);
      if (fault === 'frozen') world.resume(node);
    }));
