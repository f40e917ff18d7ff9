import test from 'ava';
import { clientOn, pass, proposerOf, withClient } from './support/client-stage.js';

for (const afterMs of [0, 0.3, 0.6, 1, 1.5, 2, 3, 5])
  test(`the deletion of a counter outlasts a node that dies ${afterMs} ms after it began`, (t) =>
    withClient({ hasOneOrder: true }, async (db, cluster) => {
      const counter = db.counter('visits');
      await counter.add(100n);
      const node = await proposerOf(db, cluster, 'key');
      const calls = Promise.all([counter.delete(), counter.add(5n)]);
      await pass(cluster, afterMs);
      cluster.crash(node);
      t.deepEqual(await calls, [undefined, 5n]);
    }));

for (const way of ['request', 'answer'])
  test(`a deletion whose ${way} is late takes effect once, and spares the adds of another client`, (t) =>
    withClient({ hasOneOrder: true }, async (db, cluster) => {
      const other = await clientOn(cluster, 'other');
      const node = await proposerOf(db, cluster, 'key');
      const { network } = cluster.world;
      await db.counter('visits').add(100n);
      const { operations } = db.stats;
      const deletion = db.counter('visits').delete();
      // The survey counts as an operation too.
      while (db.stats.operations < operations + 2) await pass(cluster, 0.01);
      (way === 'request' ? network.link('client', node) : network.link(node, 'client')).detour(300);
      while ((await other.counter('visits').get()) !== 0n);
      await other.counter('visits').add(1n);
      await deletion;
      await other.counter('visits').add(10n, { consistency: 'one' });
      await pass(cluster, 1000);
      t.is(await db.counter('visits').get(), 11n);
      await other.close();
    }));

test('a deletion removes a plain add that has reached only its own node', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const counter = db.counter('visits');
    await counter.add(100n);
    await Promise.all([counter.add(1n, { consistency: 'one' }), counter.delete()]);
    await pass(cluster, 1000);
    t.is(await counter.get(), 0n);
  }));

test('a watch from now that begins amid a deletion does not hold up its next step', (t) =>
  withClient({}, async (db) => {
    await db.counter('visits').add(1n);
    const deletion = db.counter('visits').delete();
    const watch = db.watch({ from: 'now' });
    await deletion;
    t.is(await db.counter('visits').get(), 0n);
    await watch.return();
  }));

test('the deletion of a counter does not wait for a replica whose disk hangs', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const { world } = cluster;
    const counter = db.counter('visits');
    await counter.add(1n);
    const proposer = await proposerOf(db, cluster, 'key');
    world.disk(cluster.names.find((name) => name !== proposer) ?? t.fail()).behaviour.isHung = true;
    await counter.add(1n, { consistency: 'quorum' });
    await pass(cluster, 5000);
    const begunMs = world.nowMs;
    await counter.delete();
    t.true(world.nowMs - begunMs < 100, `${world.nowMs - begunMs} ms`);
    t.is(await counter.get(), 0n);
  }));
