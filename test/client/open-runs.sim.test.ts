import { queue, type Space, table } from '@memdb/client';
import test from 'ava';
import { clientOn, failureOf, pass, withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

for (const store of [16, SPACE]) {
  test(`a transaction's function cannot call the handle of ${titleOf(store)}`, (t) =>
    withClient({}, async (db) => {
      const keys = storeOf(db, store);
      const calls = [
        () => keys.get('a'),
        () => keys.getMany(['a']),
        () => keys.set('a', '1'),
        () => keys.json().update('a', () => 1),
        () => keys.setOf('s').size(),
        () => Array.fromAsync(keys.range()),
        () => Array.fromAsync(keys.entries()),
        () => keys.watch().next(),
        () => keys.deleteRange({ prefix: 'a' }),
        () => keys.transaction((tx) => tx.get('a')),
        () => db.space('other').transaction(() => keys.get('a')),
      ];
      for (const call of calls) {
        const transaction = storeOf(db, store).transaction(async (tx) => {
          await tx.get('a');
          tx.set('b', '1');
          await call();
        });
        t.regex(await failureOf(transaction), /^bad-request not-applied: .*its own space.*tx\.range/, `${call}`);
      }
      t.deepEqual(await Array.fromAsync(keys.keys()), []);
    }));

  test(`a transaction in ${titleOf(store)} may read another space, but not write it`, (t) =>
    withClient({}, async (db) => {
      const [keys, other] = [storeOf(db, store), db.space('other')];
      await other.set('a', '1');
      for (const write of [
        () => other.set('a', '2'),
        () => other.deleteMany(['a']),
        () => other.json().update('a', () => 2),
        () => other.drop(),
        () => other.transaction((tx) => tx.set('a', '2')),
        () => db.database(17).set('a', '2'),
      ])
        t.regex(
          await failureOf(keys.transaction<unknown>(write)),
          /^bad-request not-applied: .*another space/,
          `${write}`,
        );
      const found = await keys.transaction(async () => [
        await other.get('a'),
        (await other.getMany(['a']))[0].value,
        (await Array.fromAsync(other.range()))[0].value,
        await other.transaction((tx) => tx.get('a')),
        `${await db.counter('c').add(1n)}`,
      ]);
      t.deepEqual(found, Array(5).fill('1'));
    }));
}

test('other tasks, other clients and what outlives the function may use the space of a transaction', (t) =>
  withClient({}, async (db, cluster) => {
    const [space, neighbour] = [db.space(SPACE), await clientOn(cluster, 'neighbour')];
    let later: Promise<void> | undefined;
    const transaction = space.transaction(async () => {
      later = pass(cluster, 500).then(() => space.set('later', '1'));
      await neighbour.space(SPACE).set('neighbour', '1');
      await pass(cluster, 100);
    });
    await pass(cluster, 50);
    await space.set('task', '1');
    await transaction;
    await Promise.all([later, space.transaction(() => pass(cluster, 1000))]);
    t.deepEqual(await Array.fromAsync(space.keys()), ['later', 'neighbour', 'task']);
    await neighbour.close();
  }));

test("a transaction's function uses the tables, jobs and changes of its space only through tx", (t) =>
  withClient({}, async (db) => {
    const users = table<{ mail: string }, { mail: string }, { mail: { unique: ['mail'] } }>('user', undefined, {
      mail: { unique: ['mail'] },
    });
    const [mails, own, other] = [queue('mails'), db.space(SPACE), db.space('other')];
    // Their indexes are not built yet.
    for (const space of [own, other]) await space.json().set(users.keyOf(1), { mail: 'a' });
    const reads: ((space: Space) => Promise<unknown>)[] = [
      (space) => space.table(users).get(1),
      (space) => space.table(users).by('mail', 'a').count(),
      (space) => space.table(users).by('mail', 'a').first(),
      (space) => Array.fromAsync(space.table(users).range()),
      (space) => space.jobs(mails).count(),
      (space) => Array.fromAsync(space.jobs(mails).list('waiting')),
      (space) => Array.fromAsync(space.changes()),
      async (space) => {
        await using changes = space.changes({ live: true });
        return await changes.next();
      },
    ];
    const writes: typeof reads = [
      (space) => space.table(users).set(2, { mail: 'b' }),
      (space) => space.table(users).update(1, () => ({ mail: 'c' })),
      (space) => space.table(users).delete(1),
      (space) => space.table(users).prepare(),
      (space) => space.enqueue(mails, 1),
      (space) => space.cancel(mails, 'key'),
    ];
    for (const call of [...reads, ...writes])
      t.regex(await failureOf(own.transaction(() => call(own))), /^bad-request .*its own space/, `${call}`);
    for (const call of writes)
      t.regex(await failureOf(own.transaction(() => call(other))), /^bad-request .*another space/, `${call}`);
    await own.transaction(async (tx) => {
      for (const read of reads) await read(other);
      t.is((await tx.table(users).by('mail', 'a').first())?.id, 1);
      await tx.table(users).set(2, { mail: 'b' });
      tx.enqueue(mails, 1);
    });
    const counts = (space: Space) => Promise.all([space.table(users).by('mail').count(), space.jobs(mails).count()]);
    t.like(await counts(own), [2, { waiting: 1 }]);
    t.like(await counts(other), [1, { waiting: 0 }]);
  }));
