import test from 'ava';
import { clientOn, cutOff, pass, proposerOf, withClient } from '../client/support/client-stage.js';

const PATIENT = { timeoutMs: 20_000 };

for (const then of [undefined, 'delete', { set: 'next' }] as const)
  test(`a change (${JSON.stringify(then)}) whose answer was lost returns its value after another client's write`, (t) =>
    withClient(
      {},
      async (db, cluster) => {
        const [other, value] = [await clientOn(cluster, 'other'), 'v'.repeat(1000)];
        await db.set('key', value);
        cutOff(cluster, 'client', true);
        const change = db.change('key', then ? { then } : { if: 'present', expiry: { ttlMs: 60_000 } });
        await pass(cluster, 20);
        await other.set('key', 'other');
        for (const name of cluster.names) cluster.world.reset('client', name);
        cluster.world.heal();
        t.is((await change).before, value);
        await other.close();
      },
      PATIENT,
    ));

test('a write whose answer was lost is exact after a burst of another client that exceeds what a key keeps', (t) =>
  withClient(
    { hasUsualFuel: true },
    async (db, cluster) => {
      const other = await clientOn(cluster, 'other', PATIENT);
      const [mine, theirs] = [db.database(16), other.database(16)];
      await mine.set('first', '');
      cutOff(cluster, 'client', true);
      const pushes = Promise.all(['a', 'b'].map((element) => mine.list('list').pushLast(element)));
      await pass(cluster, 20);
      await Promise.all(Array.from({ length: 1200 }, (_, at) => theirs.set(`${at}`, '')));
      for (const name of cluster.names) cluster.world.reset('client', name);
      cluster.world.heal();
      t.deepEqual(await pushes, [1, 2]);
      t.is(await mine.list('list').size(), 2);
      await other.close();
    },
    { ...PATIENT, silentAfterMs: 10_000 },
  ));

test('a burst of adds of which half are refused is exact when its answers are late', (t) =>
  withClient(
    { hasOneOrder: true },
    async (db, cluster) => {
      cluster.world.network.link(await proposerOf(db, cluster, 'key'), 'client').detour(300);
      const calls = Array.from({ length: 2400 }, () => db.counter('visitors').tryAdd(1n, { max: 1200n }));
      t.is((await Promise.all(calls)).filter(({ added }) => added).length, 1200);
      t.not(db.stats.repeats, 0);
    },
    PATIENT,
  ));
