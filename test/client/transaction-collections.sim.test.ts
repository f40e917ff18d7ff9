import type { Keyspace, MemDbError, PendingSum, Transaction } from '@memdb/client';
import test from 'ava';
import {
  asOtherTask,
  clientOn,
  commandIn,
  cutOff,
  failureOf,
  pass,
  proposerOf,
  withClient,
} from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

type Handles = Pick<Keyspace | Transaction, 'hash' | 'setOf' | 'sortedSet' | 'list'>;

async function fill(shop: Keyspace): Promise<void> {
  await shop.deleteMany('hszl'.split(''));
  await shop.hash('h').setMany([
    ['a', '1'],
    ['b', '2'],
  ]);
  await shop.setOf('s').add('a');
  await shop.sortedSet('z').addMany([
    ['a', 1],
    ['b', 2],
    ['c', 3],
  ]);
  await shop.list('l').pushLast(['a', 'b', 'c']);
  await shop.list('l').expire({ expiresAt: new Date('2030-01-01Z') });
}

const contentsOf = (handles: Handles): Promise<unknown[]> =>
  Promise.all([
    handles.hash('h').getAll(),
    handles.setOf('s').getAll(),
    handles.sortedSet('z').range(0, -1),
    handles.list('l').range(0, -1),
    handles.list('l').expiresAt(),
  ]);

const READS: readonly ((handles: Handles) => Promise<unknown>)[] = [
  contentsOf,
  (on) => Promise.all([on.hash('h').get('a'), on.hash('h').getMany(['b', 'x']), on.hash('h').size()]),
  (on) => Promise.all([on.setOf('s').contains('a'), on.sortedSet('z').rank('b'), on.list('l').asBytes().get(0)]),
  async (on) => [await Array.fromAsync(on.hash('h').scan()), await Array.fromAsync(on.list('l').scan())],
  ...['s', 'none'].flatMap((key) => [(on: Handles) => on.setOf(key).pop(), (on: Handles) => on.setOf(key).popMany(2)]),
  ...['z', 'none'].flatMap((key) => [
    (on: Handles) => on.sortedSet(key).popMin(),
    (on: Handles) => on.sortedSet(key).popMax(),
  ]),
  ...['l', 'none'].flatMap((key) => [
    (on: Handles) => on.list(key).popFirst(),
    (on: Handles) => on.list(key).asBytes().popLast(),
  ]),
  ...[0, 2, 5].flatMap((count) => [
    (on: Handles) => on.list('l').popFirstMany(count),
    (on: Handles) => on.list('l').popLastMany(count),
  ]),
];

const WRITES: readonly ((handles: Handles) => unknown[])[] = [
  (on) => [on.hash('h').set('c', '3'), on.hash('h').increment('c', 2n), on.hash('h').delete('a')],
  (on) => [
    on.hash('h').setIfAbsent('a', 'x'),
    on
      .hash('h')
      .asBytes()
      .setMany([['b', 'x']]),
    on.setOf('s').clear(),
  ],
  (on) => [on.setOf('s').add(['b', 'c']), on.setOf('s').delete('a'), on.setOf('s').add([]), on.list('l').persist()],
  (on) => [on.sortedSet('z').add('d', 0), on.sortedSet('z').increment('a', 9), on.sortedSet('z').deleteByScore(2, 2)],
  (on) => [on.sortedSet('z').addMany([['e', 5]]), on.sortedSet('z').delete('c'), on.hash('h').expire({ ttlMs: 9000 })],
  (on) => [on.list('l').pushFirst('x'), on.list('l').pushLast([]), on.list('l').set(1, 'y'), on.list('l').delete('b')],
  (on) => [
    on.list('l').pushLast(['x', 'y']),
    on.list('l').trim(1, 3),
    on.list('l').expire({ expiresAt: new Date('2031-01-01Z') }),
  ],
];

for (const store of [16, SPACE]) {
  test(`in ${titleOf(store)}, each call on a collection does in a transaction what it does outside`, (t) =>
    withClient({}, async (db) => {
      const shop = storeOf(db, store);
      const after = async (call: () => Promise<unknown>): Promise<unknown[]> => {
        await fill(shop);
        return [await call(), await contentsOf(shop)];
      };
      for (const read of READS)
        t.deepEqual(await after(() => shop.transaction(read)), await after(() => read(shop)), `${read}`);
      for (const write of WRITES)
        t.deepEqual(
          await after(() => shop.transaction((tx) => void write(tx))),
          await after(async () => void (await Promise.all(write(shop)))),
          `${write}`,
        );
    }));

  test(`in ${titleOf(store)}, a transaction runs again if a collection that it has read, or popped from, has changed`, (t) =>
    withClient({}, async (db) => {
      const shop = storeOf(db, store);
      await fill(shop);
      let runs = 0;
      const taken = await shop.transaction(async (tx) => {
        const [cart, job] = await Promise.all([tx.hash('h').getAll(), tx.list('l').popFirst()]);
        if (++runs === 1) await asOtherTask(() => shop.hash('h').set('c', '3'));
        if (runs === 2) await asOtherTask(() => shop.list('l').pushFirst('first'));
        tx.hash('h').clear();
        return [cart.size, job, runs];
      });
      t.deepEqual([taken, await shop.contains('h'), await shop.list('l').size()], [[3, 'first', 3], false, 3]);
    }));

  test(`in ${titleOf(store)}, a transaction writes nothing if one of its writes is refused, and says which`, (t) =>
    withClient({ valueBytesMax: 4096 }, async (db) => {
      const shop = storeOf(db, store);
      await fill(shop);
      await shop.setMany([
        ['left', '1'],
        ['text', 'x'],
      ]);
      const before = await contentsOf(shop);
      const after = (rest: (tx: Transaction) => unknown): Promise<unknown> =>
        shop.transaction((tx) => {
          tx.hash('h').clear();
          tx.add('left', -1, { min: 0, max: Infinity });
          tx.set('order', 'x');
          tx.list('l').pushLast('job');
          return rest(tx);
        });
      await t.throwsAsync(
        after((tx) => tx.add('left', -1n, { min: 0 })),
        {
          code: 'out-of-bounds',
          message: /"left".* is 0, and adding -1 would leave it below min 0/,
        },
      );
      t.like(await after((tx) => tx.add('none', 3, { max: 2 })).catch((error) => error), {
        code: 'out-of-bounds',
        outcome: 'not-applied',
        key: 'none',
      });
      const refusals: readonly (readonly [(tx: Transaction) => unknown, RegExp])[] = [
        [(tx) => tx.setOf('z').add('x'), /^wrong-type not-applied.*"z"/],
        [(tx) => tx.add('z', 1), /^wrong-type/],
        [(tx) => tx.add('text', 1), /^no-number/],
        [(tx) => [1n, 2n ** 63n - 1n].map((amount) => tx.add('left', amount)), /^counter-overflow/],
        [(tx) => tx.list('l').set(9, 'x'), /^bad-request.*no element/],
        [(tx) => tx.list('l').pushLast('x'.repeat(4097)), /^value-too-large/],
        [(tx) => tx.add('left', 0.5), /^bad-request.*whole number/],
        [(tx) => tx.add('left', '1' as never), /^bad-request.*not the text '1'/],
        [(tx) => tx.add('left', 1, { minimum: 0 } as never), /^bad-request.*no option minimum/],
        [(tx) => tx.sortedSet('z').add('x', Number.NaN), /^bad-request.*NaN/],
        [(tx) => tx.hash('h').set('a', 5 as never), /^bad-request.*not number/],
        [(tx) => tx.hash('h').set('a', 'b', { ttlMs: 5 } as never), /^bad-request.*expires as a whole/],
        [(tx) => tx.hash('h').size(), /^bad-request.*has changed "h".*Read the key before/],
        [(tx) => tx.get('left'), /^bad-request.*has changed "left"/],
        [(tx) => Promise.allSettled([1, 2].map(() => tx.sortedSet('z').popMin())), /^bad-request.*has changed "z"/],
        [(tx) => void tx.setOf('s').pop(), /^bad-request.*await each/],
      ];
      for (const [rest, expected] of refusals) t.regex(await failureOf(after(rest)), expected);
      t.deepEqual([await contentsOf(shop), await shop.get('left'), await shop.get('order')], [before, '1', undefined]);
      const leaked = await shop.transaction((tx) => tx.list('l'));
      t.throws(() => leaked.pushLast('x'), { message: /has ended/ });
    }));

  test(`in ${titleOf(store)}, buyers who add to one number and one list neither conflict nor take turns, although the proposer dies`, (t) =>
    withClient({}, async (db, cluster) => {
      const shop = storeOf(db, store);
      await shop.set('left', '100', { ttlMs: 60_000 });
      const proposer = await proposerOf(db, cluster, store);
      let runs = 0;
      const sales = Array.from({ length: 300 }, (_, buyer) =>
        shop
          .transaction((tx) => {
            runs++;
            tx.add('left', -1, { min: 0 });
            tx.list('jobs').pushLast(`${buyer}`);
          })
          .then(
            () => `${buyer}`,
            ({ code }) => code,
          ),
      );
      cluster.world.at(cluster.world.nowMs + 1, () => cluster.crash(proposer));
      await pass(cluster, 0.01);
      t.is(db.stats.inProgress - db.stats.queued, 128);
      const buyers = (await Promise.all(sales)).filter((fate) => fate !== 'out-of-bounds');
      t.deepEqual((await shop.list('jobs').range(0, -1)).sort(), buyers.sort());
      const { value, expiresAt } = await shop.getVersion('left');
      t.deepEqual([buyers.length, runs, value, expiresAt !== undefined], [100, 300, '0', true]);
    }));

  test(`in ${titleOf(store)}, each add has its own sum after the commit, and none before`, (t) =>
    withClient({}, async (db) => {
      const shop = storeOf(db, store);
      const adds: PendingSum[] = [];
      await shop.transaction(async (tx) => {
        await tx.get('guard');
        adds.push(tx.add('a', 5));
        t.throws(() => adds.at(-1)?.sum, { code: 'bad-request', message: /only after its commit/ });
        if (adds.length === 1) return asOtherTask(() => shop.set('guard', 'changed'));
        tx.list('l').pushLast('x');
        adds.push(tx.add('big', -(2n ** 63n)), tx.add('a', 2));
        tx.set('a', '100');
        adds.push(tx.add('a', 1));
      });
      t.throws(() => adds[0].sum, { code: 'bad-request' }, 'the run with a conflict');
      t.deepEqual(
        adds.slice(1).map(({ sum }) => sum),
        [5n, -(2n ** 63n), 7n, 101n],
      );
    }));

  test(`in ${titleOf(store)}, invoice numbers have no gap and no double, although the proposer dies`, (t) =>
    withClient({}, async (db, cluster) => {
      const shop = storeOf(db, store);
      await shop.set('invoices', '0');
      const proposer = await proposerOf(db, cluster, store);
      let done = 0;
      const drawFive = async (): Promise<number[]> => {
        const numbers: number[] = [];
        while (numbers.length < 5) {
          numbers.push(Number((await shop.transaction((tx) => tx.add('invoices', 1))).sum));
          if (++done === 50) cluster.crash(proposer);
        }
        return numbers;
      };
      const numbers = (await Promise.all(Array.from({ length: 20 }, drawFive))).flat().sort((a, b) => a - b);
      t.deepEqual(
        numbers,
        Array.from({ length: 100 }, (_, at) => at + 1),
      );
    }));

  test(`in ${titleOf(store)}, the first add begins the window of a quota, and no later one prolongs it`, (t) =>
    withClient({}, async (db, cluster) => {
      const shop = storeOf(db, store);
      const use = () =>
        shop
          .transaction((tx) => tx.add('mails', 1, { max: 2, ttlMs: 5000 }))
          .then(
            ({ sum }) => sum,
            ({ code }) => code,
          );
      t.is(await use(), 1n);
      await pass(cluster, 3000);
      t.deepEqual([await use(), await use()], [2n, 'out-of-bounds']);
      await pass(cluster, 3000);
      t.is(await use(), 1n);
      const expiresAt = new Date('2030-01-01Z');
      await shop.set('lasting', '1');
      await shop.transaction((tx) => tx.add('lasting', 1, { expiresAt }));
      t.like(await shop.getVersion('lasting'), { value: '2', expiresAt });
    }));

  for (const left of [0, 1])
    test(`in ${titleOf(store)}, resolve settles a commit without an answer, of which ${left} were left`, (t) =>
      withClient({}, async (db, cluster) => {
        await storeOf(db, store).set('left', `${left}`);
        const deaf = await clientOn(cluster, 'deaf');
        cutOff(cluster, 'deaf', true);
        const sale = storeOf(deaf, store).transaction((tx) => tx.add('left', -1, { min: 0 }));
        const { operationId = '' } = (await sale.catch((error) => error)) as MemDbError;
        t.is(await db.resolve(operationId), left === 1 ? 'applied' : 'not-applied');
      }));

  test(`in ${titleOf(store)}, a watch reports the writes of a commit, and none of one that has failed`, (t) =>
    withClient({}, async (db) => {
      const shop = storeOf(db, store);
      const watch = shop.watch({ from: 'now', collections: true });
      await watch.next();
      await t.throwsAsync(shop.transaction((tx) => [tx.list('never').pushLast('x'), tx.add('left', -1, { min: 0 })]));
      await shop.transaction((tx) => [tx.list('jobs').pushLast('x'), tx.add('left', 2)]);
      const keys: unknown[] = [];
      for await (const { kind, key } of watch) if (kind === 'put' && keys.push(key) === 2) break;
      t.deepEqual(keys.sort(), ['jobs', 'left']);
    }));
}

test('a commit has only writes of keys, whole', (t) =>
  withClient({}, async (db) => {
    for (const words of [
      '1 flushdb x',
      '3 rename a b',
      '9 set a b',
      '-1 set a',
      '0 del a',
      '3 set a b 2',
      '2 set a',
      'x del a',
    ])
      t.regex(await commandIn(db, 16, 'memdb.commit', ...words.split(' ')), /^-ERR/, words);
    t.false(await db.database(16).contains('a'));
  }));
