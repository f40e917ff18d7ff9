import { type Database, keyOf, type MemDbError, prefixOf } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import { createApplication } from '../provisioning/staged-applications.js';
import { staged } from './support/staged.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

const namesOf = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, at) => `${prefix}${1000 + at}`);
const pairsOf = (keys: string[], value = 'v'): [string, string][] => keys.map((key) => [key, value]);
const keysOf = async (database: Pick<Database, 'keys'>): Promise<string[]> =>
  (await Array.fromAsync(database.keys())).sort();

for (const store of [0, 3, 16, SPACE]) {
  staged(
    `deleteMany in ${titleOf(store)} deletes every type, and keeps its place among the calls`,
    {},
    async (t, { db }) => {
      const database = store === 0 ? db : storeOf(db, store);
      await Promise.all([
        database.cas('serial', undefined, 'v'),
        database.hash('hash').set('a', 'b'),
        database.set('kept', 'v'),
      ]);
      const [, results] = await Promise.all([
        database.set('plain', 'v'),
        resultsOf(database.deleteMany(new Set(['plain', '', 'serial', 'hash', 'none', 'again']))),
        database.set('again', 'v'),
      ]);
      t.deepEqual(
        results.map(({ key, error }) => error?.code ?? key),
        ['plain', 'key-empty', 'serial', 'hash', 'none', 'again'],
      );
      t.deepEqual(await keysOf(database), ['again', 'kept']);
      await t.throwsAsync(database.deleteMany('kept'), { code: 'bad-request' });
    },
  );

  staged(
    `deleteRange in ${titleOf(store)} deletes and counts the keys within its bounds, in steps`,
    {},
    async (t, { db }) => {
      const database = store === 0 ? db : storeOf(db, store);
      await database.setMany(pairsOf([...namesOf('a:', 1200), 'a', 'b', 'c', 'd']));
      await database.list('a:list').pushLast('x');
      await db.database(1).set('a:1', 'v');
      const slips = [undefined, {}, 'a', { prefix: '' }, { start: '', prefix: undefined }, { end: '' }, { key: 'a' }];
      for (const options of [
        ...slips,
        { prefix: 'a', limit: 1 },
        { prefix: 'a', counters: true },
        { start: 'b', end: 'a' },
      ])
        await t.throwsAsync(database.deleteRange(options as never), { code: 'bad-request' });
      t.is(await database.deleteRange({ prefix: 'a:', start: 'a:1001', end: 'a:1003' }), 2);
      t.deepEqual(
        [await database.deleteRange({ prefix: 'a:' }), await database.deleteRange({ prefix: 'a:' })],
        [1199, 0],
      );
      t.deepEqual([await database.deleteRange({ end: 'b' }), await database.deleteRange({ start: 'c' })], [1, 2]);
      t.deepEqual([await keysOf(storeOf(db, store)), await keysOf(db.database(1))], [['b'], ['a:1']]);
    },
  );
}

staged('deleteRange takes keys with parts by whole parts, and by bounds of their type', {}, async (t, { db }) => {
  const days = [1, 2, 3].map((day) => new Date(Date.UTC(2027, 0, day)));
  for (const database of [db.database(0), db.atomic(), db.space(SPACE)]) {
    await database.setMany(pairsOf(['acme', 'acme-eu'].flatMap((name) => days.map((day) => keyOf(name, day, 'id')))));
    const prefix = prefixOf('acme');
    for (const [options, message] of [
      [{ prefix: keyOf('acme') }, /ends inside a part/],
      [{ prefix: keyOf('acme', days[0]) }, /ends inside a part/],
      [{ prefix, end: keyOf('acme', days[0].getTime()) }, /part 2 of a bound is an integer, .* it is a date/],
      [{ prefix, end: keyOf('acme', '2027') }, /is a string/],
      [{ prefix, start: keyOf(days[2]) }, /outside its prefix/],
    ] as const)
      await t.throwsAsync(database.deleteRange(options), { code: 'bad-request', message });
    t.is(await database.deleteRange({ prefix, end: keyOf('acme', days[1]) }), 1);
    const lock = await db.lock(keyOf('acme', 'lock'));
    t.is(await database.deleteRange({ prefix }), 2);
    await lock.release();
    t.is((await keysOf(database)).length, 3);
  }
});

staged('a deleteRange that fails after some keys says so, and its repeat deletes the rest', {}, async (t, stage) => {
  for (const number of [0, 16]) {
    await stage.db.database(number).setMany(pairsOf(['a1', 'b1']));
    const limited = await stage.restricted({ read: [''], write: ['a'] });
    const failure = () =>
      limited
        .database(number)
        .deleteRange({ start: 'a' })
        .catch((error) => error) as Promise<MemDbError>;
    const error = await failure();
    t.like(error, { code: 'not-permitted', outcome: 'unknown', call: 'deleteRange' });
    t.regex(error.message, /At least 1 of the keys are deleted; call deleteRange again/);
    t.like(await failure(), { code: 'not-permitted', outcome: 'not-applied' });
    t.is(await stage.db.database(number).deleteRange({ start: 'a' }), 1);
  }
});

async function fillUp(database: Pick<Database, 'setMany'>, pause: () => Promise<void>): Promise<number> {
  for (let [round, stored] = [0, 0]; ; round++) {
    const results = await resultsOf(
      database.setMany(pairsOf(namesOf(`k:${round}:${'n'.repeat(200)}`, 100), 'v'.repeat(200))),
    );
    stored += results.filter(({ error }) => error === undefined).length;
    if (results.every(({ error }) => error?.code === 'memory-full')) return stored;
    await pause();
  }
}

for (const store of ['main', 'Redis'])
  staged(
    `deleteRange empties the ${store} store of a full application, while a node is dead`,
    { nodes: 3 },
    async (t, stage) => {
      const db = await createApplication(stage, 'shop', { memory: 256 * 1024, databases: 2 });
      const database = store === 'main' ? db : db.atomic();
      const stored = await fillUp(database, () => stage.pause(500));
      const sell = () =>
        db.atomic().transaction((tx) => [tx.add('k:sold', 1), tx.list('k:jobs').pushLast('x'.repeat(20_000))]);
      const fates = (await Promise.allSettled(Array.from({ length: 8 }, sell))).map(
        (one) => 'reason' in one && one.reason.code,
      );
      const sold = fates.filter((fate) => fate !== 'memory-full').length;
      t.true(sold < 8);
      t.deepEqual(
        [Number((await db.atomic().get('k:sold')) ?? 0), await db.atomic().list('k:jobs').size()],
        [sold, sold],
      );
      await db.atomic().deleteMany(['k:sold', 'k:jobs']);
      stage.cluster.crash('n3');
      await stage.pause(3000);
      t.is(await database.deleteRange({ prefix: 'k:' }), stored);
      t.deepEqual([await keysOf(db), await keysOf(db.atomic())], [[], []]);
    },
  );

staged('deleteRange works on a node that has no room for an index', { memoryBytesMax: 2 ** 21 }, async (t, stage) => {
  const { db } = stage;
  await db.setMany(pairsOf(['k:', 'k:z']));
  const stored = await fillUp(db, () => stage.pause(100));
  await t.throwsAsync(Array.fromAsync(db.range({ prefix: 'k:' })), { code: 'memory-full' });
  t.is(await db.deleteRange({ prefix: 'k:', start: 'k:0', end: 'k:z' }), stored);
  t.deepEqual(await keysOf(db), ['k:', 'k:z']);
});
