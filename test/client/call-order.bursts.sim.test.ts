import type { Keyspace, MemDbError } from '@memdb/client';
import test from 'ava';
import { clientOn, pass, proposerOf, withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

const upTo = (count: number) => Array.from({ length: count }, (_, at) => `${at}`);
const outcomeOf = (call: Promise<unknown>) => call.catch(({ code, outcome }: MemDbError) => `${code} ${outcome}`);

/** Sets each value and reads it back, and awaits nothing meanwhile. Returns what the reads have found. */
function alternate(keys: Pick<Keyspace, 'get' | 'set'>, values: readonly string[]) {
  return Promise.all(values.map(async (value) => (await Promise.all([keys.set('key', value), keys.get('key')]))[1]));
}

test('3,000 sets and gets that alternate on one key take a few round trips, although its node pauses', (t) =>
  withClient({ hasOneOrder: true, hasUsualFuel: true }, async (db, cluster) => {
    const [node, values] = [await proposerOf(db, cluster, 'key'), upTo(3000)];
    const startedAtMs = cluster.world.nowMs;
    cluster.world.pause(node);
    t.deepEqual(await alternate(db, values), values);
    t.true(cluster.world.nowMs - startedAtMs < 500);
    cluster.world.resume(node);
  }));

for (const store of [16, SPACE]) {
  test(`a pause late in a burst of sets and gets on one key of ${titleOf(store)} fails none`, (t) =>
    withClient({ hasOneOrder: true }, async (db, cluster) => {
      const [node, values] = [await proposerOf(db, cluster, 'key'), upTo(70)];
      for (const name of cluster.names) cluster.world.network.link('client', name).detour(8);
      const found = alternate(storeOf(db, store), values);
      await pass(cluster, 540);
      cluster.world.pause(node);
      t.deepEqual(await found, values);
      cluster.world.resume(node);
    }));

  test(`the writes of a burst on one key of ${titleOf(store)} that is too long for its time are not applied`, (t) =>
    withClient({}, async (db) => {
      const keys = storeOf(db, store);
      const pairs = upTo(1000).map((value) => [keys.set('key', value, { timeoutMs: 300 }), keys.get('key')]);
      const outcomes = await Promise.all(pairs.map((pair) => Promise.all(pair.map(outcomeOf))));
      t.deepEqual(new Set(outcomes.map(([written]) => written)), new Set([undefined, 'timeout not-applied']));
      t.is(await keys.get('key'), `${outcomes.findLastIndex(([written]) => written === undefined)}`);
    }));
}

test('each read amid a burst of writes finds what it would have found if all were awaited', (t) =>
  withClient({}, async (db) => {
    const calls = [
      db.set('key', Uint8Array.of(0xff, 0x61)),
      db.get('key'),
      db.getBytes('key').then((bytes) => bytes?.fill(0, 0, 1).join()),
      db.getBytes('key').then((bytes) => bytes?.join()),
      db.delete('key'),
      db.get('key'),
      db.contains('key'),
      db.set('key', ''),
      db.contains('key'),
      db.getMany(['key']).then(([{ value }]) => value),
      db.set('key', 'expired', { expiresAt: new Date(1000) }),
      db.get('key'),
      db.set('key', 'stamped'),
      db.getVersion('key').then(({ value, stamp }) => [value, stamp !== undefined]),
      db.set('key', 'last'),
    ];
    t.deepEqual(
      (await Promise.all(calls)).filter((_, at) => ![0, 4, 7, 10, 12, 14].includes(at)),
      ['\ufffda', '0,97', '255,97', undefined, false, true, '', undefined, ['stamped', true]],
    );
  }));

test('no read amid a burst finds the value of a write that was aborted or has timed out', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    await db.set('key', 'old');
    for (const name of cluster.names) cluster.world.network.link(name, 'client').detour(40);
    const stopper = new AbortController();
    const { signal } = stopper;
    const aborted = [db.getVersion('key'), db.set('key', 'aborted', { signal }), db.get('key'), db.set('key', 'new')];
    await pass(cluster, 10);
    stopper.abort();
    t.deepEqual((await Promise.all(aborted.map(outcomeOf))).slice(1), ['aborted not-applied', 'old', undefined]);

    const brief = { timeoutMs: 70 };
    const late = [db.getVersion('key'), db.set('key', 'late', brief)].map(outcomeOf);
    await pass(cluster, 30);
    late.push(...[db.get('key', brief), db.set('key', 'last')].map(outcomeOf));
    t.deepEqual((await Promise.all(late)).slice(1), ['timeout not-applied', 'timeout not-applied', undefined]);
  }));

test('no read amid a burst finds the value of the last write if that ends as unknown', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const other = await clientOn(cluster, 'other');
    cluster.world.cut(await proposerOf(db, cluster, 'key'), 'client', { oneWay: true });
    const calls = [db.set('key', 'first'), db.get('key'), db.set('key', 'last')].map(outcomeOf);
    await pass(cluster, 20);
    await other.set('key', 'other');
    t.deepEqual(
      (await Promise.all(calls)).map((outcome) => `${outcome}`.split(' ')[1]),
      ['not-applied', 'not-applied', 'unknown'],
    );
    await other.close();
  }));
