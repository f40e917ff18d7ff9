import { STAMP_WINDOW } from '@memdb/protocol';
import test from 'ava';
import { JUMP_STAMPS_MAX } from '../../src/model/lamport-clock.js';
import { clientOn, failureOf, pass, proposerOf, withClient } from './support/client-stage.js';

test('a set whose node is frozen is repeated above its bound', (t) =>
  withClient({}, async (db, cluster) => {
    await db.set('key', 'old');
    cluster.world.pause(await proposerOf(db, cluster, 'key'));
    const [beganMs, { token }] = [cluster.world.nowMs, db.session];
    await db.set('key', 'new');
    t.true(cluster.world.nowMs - beganMs < 150);
    t.true((await db.getVersion('key')).stamp.counter > token + STAMP_WINDOW);
    t.is(db.stats.repeats, 1);
  }));

test('with repeatWrites: false, such a set ends as unknown, and a read does not wait for it', (t) =>
  withClient(
    {},
    async (db, cluster) => {
      await db.set('key', 'old');
      cluster.world.pause(await proposerOf(db, cluster, 'key'));
      const [failure, value] = await Promise.all([failureOf(db.set('key', 'new')), db.get('key')]);
      t.regex(failure, /^timeout unknown/);
      t.is(value, 'old');
      t.is(db.stats.repeats, 0);
    },
    { repeatWrites: false },
  ));

test('silentAfterMs keeps a client at a node that pauses', (t) =>
  withClient(
    {},
    async (db, cluster) => {
      const { world } = cluster;
      const first = await proposerOf(db, cluster, 'key');
      world.pause(first);
      world.at(world.nowMs + 300, () => world.resume(first));
      await db.set('key', 'value');
      t.is(db.stats.repeats, 0);
    },
    { silentAfterMs: 450 },
  ));

test('slow disks and a long way make no node silent', (t) =>
  withClient({}, async (_, cluster) => {
    for (const name of cluster.names) {
      Object.assign(cluster.world.disk(name).behaviour, { syncMsMin: 200, syncMsMax: 200 });
      cluster.world.network.link('far', name).detour(150);
    }
    await pass(cluster, 3000);
    const far = await clientOn(cluster, 'far', { maxInFlight: 2 });
    for (let at = 0; at < 10; at++) await Promise.all([far.set('a', `${at}`), far.set('b', `${at}`)]);
    t.is(far.stats.repeats, 0);
    await far.close();
  }));

test('when every way suddenly takes half a second, calls succeed, and soon without repeats', (t) =>
  withClient({}, async (db, cluster) => {
    for (const name of cluster.names) cluster.world.network.link('client', name).detour(500);
    await db.set('key', 'first');
    const { repeats } = db.stats;
    for (let at = 0; at < 5; at++) await db.set('key', `${at}`);
    t.is(db.stats.repeats, repeats);
  }));

test('a set that has left a node which was only paused waits for the next one that pauses', (t) =>
  withClient({}, async (db, cluster) => {
    const { world, names } = cluster;
    await db.set('key', 'old');
    const first = await proposerOf(db, cluster, 'key');
    for (const name of names) {
      world.pause(name);
      world.at(world.nowMs + (name === first ? 100 : 400), () => world.resume(name));
    }
    await db.set('key', 'new');
    t.is(db.stats.repeats, 1);
  }));

test('a hundred pairs of set and get on one key end in time and in order at a distant client', (t) =>
  withClient({}, async (_, cluster) => {
    for (const name of cluster.names) cluster.world.network.link('far', name).detour(40);
    const far = await clientOn(cluster, 'far');
    const values = Array.from({ length: 100 }, (_, at) => `${at}`);
    const pairs = await Promise.all(values.map((value) => Promise.all([far.set('key', value), far.get('key')])));
    t.deepEqual(
      pairs.map(([, found]) => found),
      values,
    );
    await far.close();
  }));

test('the plain add that is under way ends as unknown, and later calls on its counter go elsewhere', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const { world } = cluster;
    const counter = db.counter('hits');
    world.pause(await proposerOf(db, cluster, 'key'));
    const beganMs = world.nowMs;
    const lost = failureOf(counter.add(1n, { consistency: 'one' }));
    await pass(cluster, 70);
    await counter.add(10n, { consistency: 'quorum' });
    t.is(await counter.get(), 10n);
    t.true(world.nowMs - beganMs < 250);
    t.regex(await lost, /^timeout unknown/);
  }));

test('a client does not return to a node that speaks, but does not hear it', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const { world } = cluster;
    const first = await proposerOf(db, cluster, 'key');
    const way = world.network.link(first, 'client');
    way.detour(300);
    const read = db.get('key', { consistency: 'serial' });
    await pass(cluster, 5);
    world.cut('client', first, { oneWay: true });
    await read;
    await pass(cluster, 400);
    await t.notThrowsAsync(db.counter('hits').add(1n, { consistency: 'one' }));
  }));

test('a client sends nothing to a node that has just returned, and uses it again later', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const { world } = cluster;
    const first = await proposerOf(db, cluster, 'key');
    const repeatsInPause = async () => {
      world.pause(first);
      await db.set('plain', 'value');
      world.resume(first);
      return db.stats.repeats;
    };
    world.reset('client', first);
    while (db.stats.reconnects === 0) await pass(cluster, 10);
    t.is(await repeatsInPause(), 0);
    await pass(cluster, 2100);
    t.is(await repeatsInPause(), 1);
  }));

test('a client whose counter is far behind loses one round trip, and no write', (t) =>
  withClient({}, async (db, cluster) => {
    for (const name of cluster.names) cluster.node(name).lamport?.observe(db.session.token + 2 * STAMP_WINDOW);
    await Promise.all([db.set('key', 'one'), db.set('key', 'two'), db.setMany([['other', 'three']])]);
    t.deepEqual(await Promise.all([db.get('key'), db.get('other')]), ['two', 'three']);
    t.like(db.stats, { retries: 2, repeats: 0 });
  }));

test('a repeat waits while repeats have raised the clocks too fast', (t) =>
  withClient({}, async (db, cluster) => {
    const { world } = cluster;
    for (const name of cluster.names) {
      const { lamport } = cluster.node(name);
      t.true(lamport?.jumpTo(lamport.current + JUMP_STAMPS_MAX / 2));
      while (lamport?.jumpTo(lamport.current + STAMP_WINDOW / 8));
    }
    await db.set('key', 'old');
    world.pause(await proposerOf(db, cluster, 'key'));
    t.regex(
      await failureOf(db.set('key', 'new', { timeoutMs: 400 })),
      /^clock-ahead unknown: .*so many writes were repeated/,
    );
  }));

test('a change gets its result although its answer was lost, unless it has replaced more than 16 KiB', (t) =>
  withClient({}, async (db, cluster) => {
    const long = 'v'.repeat(1000);
    const change = async (
      key: string,
      value: string,
      then?: { set: string } | 'delete',
    ): Promise<string | undefined> => {
      await db.set(key, value, { consistency: 'serial' });
      cluster.world.cut(await proposerOf(db, cluster, key), 'client', { oneWay: true });
      const result = await db.change(key, { if: 'present', ...(then ? { then } : { expiry: { ttlMs: 60_000 } }) }).then(
        ({ before }) => before,
        ({ code }) => code,
      );
      cluster.world.heal();
      await pass(cluster, 1000);
      return result;
    };
    t.is(await change('short', 'old', { set: 'new' }), 'old');
    t.is(await change('touched', long), long);
    t.is(await change('replaced', long, { set: 'new' }), long);
    t.is(await change('taken', long.repeat(100), 'delete'), long.repeat(100));
    t.is(await change('too long', long.repeat(17), { set: 'new' }), 'operation-forgotten');
  }));

for (const database of [0, 16])
  test(`in a long burst over a narrow link, each read of database ${database} finds the set before it`, (t) =>
    withClient(
      { hasOneOrder: true },
      async (client, cluster) => {
        for (const name of cluster.names) cluster.world.network.link('client', name).clog(500);
        const [db, value] = [client.database(database), 'v'.repeat(1000)];
        const pairs = Array.from({ length: 1500 }, (_, at) => Promise.all([db.set(`${at}`, value), db.get(`${at}`)]));
        t.is((await Promise.all(pairs)).filter(([, found]) => found !== value).length, 0);
      },
      { timeoutMs: 20_000 },
    ));
