import type { Client, RangeOptions } from '@memdb/client';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { SEED } from '../harness/support/seed.js';
import { failureOf } from './support/client-stage.js';
import { staged } from './support/staged.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

type Ranged = Pick<Client, 'range'>;

const keysOf = async (db: Ranged, options?: RangeOptions): Promise<string[]> =>
  (await Array.fromAsync(db.range(options))).map(({ key }) => key);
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

for (const [store, nodes] of [
  [0, 5],
  [3, 3],
  [16, 3],
  [SPACE, 3],
] as const)
  staged(`random ranges of ${titleOf(store)} equal a sorted list, also by cursors`, { nodes }, async (t, { db }) => {
    const random = new SimRandom(SEED);
    const text = (most: number): string =>
      Array.from({ length: 1 + random.below(most) }, () => random.pick(LETTERS)).join('');
    const database = storeOf(db, store);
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
        const rows = await Array.fromAsync(range);
        ({ cursor } = range);
        t.true(rows.length === limit || (rows.length < limit && cursor === undefined));
        found.push(...rows.map(({ key, value, isFolder }) => (isFolder ? `${key} folder` : `${key}=${value}`)));
      } while (cursor !== undefined);
      t.deepEqual(found, expectedRows(drawn, options), JSON.stringify(options));
    }
  });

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
  await Array.fromAsync(first);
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
