import type { Client, RangeOptions } from '@memdb/client';
import { z } from 'zod';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { SEED } from '../harness/support/seed.js';
import { failureOf } from './support/client-stage.js';
import { all, staged } from './support/staged.js';

type Ranged = Pick<Client, 'range'>;

const keysOf = async (db: Ranged, options?: RangeOptions): Promise<string[]> =>
  (await all(db.range(options))).map(({ key }) => key);
const byBytes = (one: string, other: string): number => Buffer.compare(Buffer.from(one), Buffer.from(other));

/** JavaScript sorts the last two the other way round. */
const LETTERS = ['a', 'b', '/', ':', '\0', '\uffee', '😀'];

function expectedRows(names: readonly string[], options: Record<string, string | boolean | undefined>): string[] {
  const { prefix = '', start = '', end, delimiter } = options as Record<string, string | undefined>;
  const within = names.filter(
    (name) => name.startsWith(prefix) && byBytes(name, start) >= 0 && (end === undefined || byBytes(name, end) < 0),
  );
  const rows = within.sort(byBytes).map((name) => {
    const at = delimiter === undefined ? -1 : name.indexOf(delimiter, prefix.length);
    return at === -1 ? `${name}=of ${name}` : `${name.slice(0, at)}${delimiter} folder`;
  });
  return [...new Set(options.reverse ? rows.reverse() : rows)];
}

for (const [number, nodes] of [
  [0, 5],
  [3, 3],
  [16, 3],
])
  staged(`random ranges of database ${number} equal a sorted list, also by cursors`, { nodes }, async (t, { db }) => {
    const random = new SimRandom(SEED);
    const text = (most: number): string =>
      Array.from({ length: 1 + random.below(most) }, () => random.pick(LETTERS)).join('');
    const database = db.database(number);
    const drawn = [...new Set(Array.from({ length: 200 }, () => text(4)))];
    await db.database(1).set('a', 'of another database');
    await db.counter('a:counter').add(1n);
    await Promise.all(
      drawn.map((key, at) =>
        at % 3 === 0 ? database.cas(key, undefined, `of ${key}`) : database.set(key, `of ${key}`),
      ),
    );
    await Promise.all(drawn.splice(0, 50).map((key) => database.delete(key)));
    for (let round = 0; round < 40; round++) {
      const maybe = (value: string): string | undefined => (random.chance(0.4) ? value : undefined);
      const [start, end] = [text(3), text(3)].sort(byBytes).map(maybe);
      const options = {
        prefix: maybe(text(1)),
        start,
        end,
        delimiter: maybe(random.pick(['/', 'a:', '😀'])),
        reverse: random.chance(0.5),
      };
      const limit = random.pick([3, 20, 1000]);
      const found: string[] = [];
      let cursor: string | undefined;
      do {
        const range = database.range({ ...options, limit, cursor });
        const rows = await all(range);
        ({ cursor } = range);
        t.true(rows.length === limit || (rows.length < limit && cursor === undefined));
        found.push(...rows.map(({ key, value, isFolder }) => (isFolder ? `${key} folder` : `${key}=${value}`)));
      } while (cursor !== undefined);
      t.deepEqual(found, expectedRows(drawn, options), JSON.stringify(options));
    }
  });

for (const number of [0, 16]) {
  staged(`a range of database ${number} has long values, collections and bytes`, { nodes: 3 }, async (t, stage) => {
    const database = stage.db.database(number);
    const long = 'x'.repeat(30_000);
    await database.set('a', '');
    await database.set('b', long);
    await database.hash('c').set('field', 'v');
    await database.set('d', 'v', { ttlMs: 200 });
    await database.cas('e', undefined, 'v', { ttlMs: 200 });
    t.deepEqual(await keysOf(database), ['a', 'b', 'c', 'd', 'e']);
    await stage.pause(300);
    t.deepEqual(await all(database.range()), [
      { key: 'a', value: '' },
      { key: 'b', value: long },
      { key: 'c', value: undefined, collection: 'hash' },
    ]);
    t.deepEqual(await all(database.range({ end: 'c', values: false })), [
      { key: 'a', value: undefined },
      { key: 'b', value: undefined },
    ]);
    const key = Uint8Array.of(0xfe, 0xff, 0xff);
    await database.set(key, Uint8Array.of(0x80));
    t.deepEqual(await all(database.rangeBytes({ prefix: key.subarray(0, 2) })), [{ key, value: Uint8Array.of(0x80) }]);
  });

  staged(`a range of database ${number} goes on through pages of many rows or bytes`, {}, async (t, { db }) => {
    const database = db.database(number);
    const names = Array.from({ length: 2100 }, (_, at) => `k${10_000 + at}`);
    await database.setMany(names.map((key, at) => [key, at < 50 ? 'x'.repeat(30_000) : 'v']));
    const range = database.range();
    const pages: string[][] = [];
    for (let page = await range.nextPage(); page !== undefined; page = await range.nextPage())
      if (!page.isBuilding) pages.push(page.rows.map(({ key }) => key));
    t.deepEqual(
      pages.map(({ length }) => length),
      [34, 1000, 1000, 66],
    );
    t.is(pages.join(), names.join());
    t.is((await keysOf(database, { reverse: true, limit: 1500 })).join(), names.slice(600).reverse().join());
  });

  staged(`typed values of database ${number} come checked, and a bad one fails its step`, {}, async (t, { db }) => {
    const database = db.database(number);
    const orders = database.json(z.object({ total: z.number() }));
    await orders.set('order:1', { total: 1 });
    await database.set('order:2', '{"total":"two"}');
    await database.list('order:3').pushLast('x');
    await orders.update('order:4', () => ({ total: 4 }));
    await orders.set('order:5/a', { total: 5 });
    const range = orders.range({ prefix: 'order:', delimiter: '/', limit: 3 });
    t.deepEqual((await range.next()).value, { key: 'order:1', value: { total: 1 } });
    t.like(await t.throwsAsync(range.next()), { code: 'wrong-type', key: 'order:2' });
    t.deepEqual(await all(range), [
      { key: 'order:4', value: { total: 4 } },
      { key: 'order:5/', value: undefined, isFolder: true },
    ]);
  });

  staged(`no row, folder or cursor of database ${number} shows a name beyond the rights`, {}, async (t, stage) => {
    const names = ['a/hidden', 'a/open/1', 'a/open/2', 'b/hidden', 'c/own', 'd/hidden'];
    await stage.db.database(number).setMany(names.map((key) => [key, 'v']));
    const client = stage.withGrants({ read: ['a/open/', 'b/open/'], write: ['c/'], databases: [number] });
    const database = client.database(number);
    t.deepEqual(await keysOf(database), ['a/open/1', 'a/open/2', 'c/own']);
    t.deepEqual(await keysOf(database, { delimiter: '/', reverse: true }), ['c/', 'a/']);
    t.deepEqual(await keysOf(database, { prefix: 'b/' }), []);
    for (const options of [{ prefix: 'd/' }, { prefix: 'a/h' }, { start: 'd', end: 'e' }])
      t.regex(await failureOf(keysOf(database, options)), /^not-permitted.*read any of the names that .* "(d|a\/h)/);
    if (number === 0)
      t.regex(await failureOf(all(database.keys({ prefix: 'd/' }))), /^not-permitted.*begin with "d\/"/);
    t.deepEqual((await all(database.keys({ prefix: 'a/' }))).sort(), ['a/open/1', 'a/open/2']);
    for (const reverse of [false, true]) {
      const whole = stage.db.database(number).range({ limit: 1, reverse });
      await all(whole);
      for (let { cursor } = whole; cursor !== undefined; ) {
        const range = database.range({ limit: 1, reverse, cursor });
        const shown = JSON.stringify(await all(range));
        ({ cursor } = range);
        t.notRegex(shown + Buffer.from(cursor ?? '', 'base64url'), /hidden/);
      }
    }
    t.regex(
      await failureOf(
        client
          .database(number + 1)
          .range()
          .next(),
      ),
      /^not-permitted.*use database/,
    );
  });

  staged(
    `a range of database ${number} names the upgrade that an older cluster needs`,
    { formats: new Map([['n1', 6]]) },
    async (t, { db }) => {
      t.regex(await failureOf(db.database(number).range().next()), /^not-supported not-applied.*upgrade all nodes/);
    },
  );
}

staged('the index of an atomic database follows transactions, failed ones and flushes', {}, async (t, stage) => {
  const database = stage.db.database(16);
  await database.set('order:1', 'v');
  t.deepEqual(await keysOf(database), ['order:1']);
  await database.transaction((tx) => {
    tx.delete('order:1');
    tx.set('order:2', 'v');
  });
  const refused = database.transaction((tx) => {
    tx.delete('order:2');
    tx.set('order:3', 'v');
    tx.set('order:4', 'x'.repeat(40_000));
  });
  t.regex(await failureOf(refused), /^value-too-large/);
  t.deepEqual(await keysOf(database), ['order:2']);
  await stage.call(16, 'flushdb');
  await database.set('order:5', 'v');
  t.deepEqual(await keysOf(database), ['order:5']);
});

staged('a page of an atomic database leaves out no key whose deletion is undecided', { nodes: 3 }, async (t, stage) => {
  const [database, reader] = [stage.db.database(16), stage.withGrants({}).database(16)];
  await database.setMany(['a', 'b'].map((key) => [key, 'v']));
  const disks = stage.cluster.names.map((name) => stage.world.disk(name).behaviour);
  await database.set('a', 'w');
  t.deepEqual(await keysOf(reader), ['a', 'b']);
  for (const disk of disks) disk.isHung = true;
  const deleted = database.delete('b');
  await stage.pause(20);
  const keys = keysOf(reader);
  t.is(await Promise.race([keys, stage.pause(100)]), undefined);
  for (const disk of disks) disk.isHung = false;
  await deleted;
  t.deepEqual(await keys, ['a']);
});

staged('a bad option or cursor of a range is refused before any request', {}, async (t, { db }) => {
  await db.setMany(['a:1', 'a:2'].map((key) => [key, 'v']));
  const first = db.range({ prefix: 'a:', limit: 1 });
  await all(first);
  const cursor = first.cursor as string;
  const mistakes: [unknown, RegExp][] = [
    [{ start: 'b', end: 'a', reverse: true }, /start is above end/],
    [{ end: '' }, /leave end out/],
    [{ start: 7 }, /start is a string or a Uint8Array, not number/],
    [{ limit: 0 }, /limit is a whole number/],
    [{ limit: '20' }, /not the text '20'/],
    [{ reverse: 'false' }, /reverse is true or false/],
    [{ delimiter: 'x'.repeat(65) }, /may have 64/],
    [{ revers: true }, /did you mean reverse/],
    [{ from: 'a' }, /start and end/],
    [{ prefix: 'a:', cursor: cursor.slice(0, -2) }, /whole cursor/],
    [{ prefix: 'a:', cursor: 'none' }, /whole cursor/],
    [{ prefix: 'b:', cursor }, /same database, prefix/],
    [{ prefix: 'a:', cursor, reverse: true }, /same database, prefix/],
  ];
  for (const [options, message] of mistakes)
    t.throws(() => db.range(options as RangeOptions), { code: 'bad-request', message });
  t.throws(() => db.database(1).range({ prefix: 'a:', cursor }), { code: 'bad-request' });
  t.deepEqual(await keysOf(db, { prefix: 'a:', cursor }), ['a:2']);
});
