import { resultsOf } from '@memdb/client/tools';
import { databaseKeyPrefix } from '@memdb/protocol';
import { z } from 'zod';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { staged } from './support/staged.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

const Item = z.object({ left: z.number().min(0) });

staged(
  'typed values are checked when written and when read, and what JSON would change is refused',
  {},
  async (t, { db }) => {
    await db.json(Item).set('a', { left: 1 });
    t.deepEqual(
      [await db.json(Item).get('a'), (await db.json(Item).quorumGet('a')).value, await db.json().get('none')],
      [{ left: 1 }, { left: 1 }, undefined],
    );
    await t.throwsAsync(db.json(Item).set('a', { left: -1 }), { code: 'bad-request', message: /left: / });
    const circle: unknown[] = [];
    circle.push(circle);
    for (const value of [undefined, Number.NaN, { at: new Date() }, new Map(), [undefined], 1n, Buffer.of(1), circle])
      await t.throwsAsync(db.json().set('a', value), { code: 'bad-request' });
    for (const text of ['{"left":"1"}', 'left', '{"left":9007199254740993}']) {
      await db.set('a', text);
      await t.throwsAsync(db.json(Item).get('a'), { code: 'wrong-type' });
    }
    await db.json(z.coerce.date()).set('a', new Date(5));
    t.deepEqual(await db.json(z.coerce.date()).get('a'), new Date(5));
  },
);

for (const store of [0, 16, SPACE])
  staged(
    `concurrent updates in ${titleOf(store)} all count, and keep the expiry`,
    { nodes: 3 },
    async (t, { db, cluster, world }) => {
      const other = libraryClient(cluster, world.createPorts('other'), { timeoutMs: 5000 });
      const [items, others] = [db, other].map((client) => storeOf(client, store).json(Item));
      await items.set('a', { left: 0 }, { ttlMs: 60_000 });
      const { expiresAt } = await storeOf(db, store).getVersion('a');
      const results = await Promise.all(
        Array.from({ length: 40 }, (_, at) =>
          (at % 2 ? items : others).update('a', (item) => ({ left: (item?.left ?? 0) + 1 })),
        ),
      );
      t.is(new Set(results.map(({ left }) => left)).size, 40);
      await t.throwsAsync(
        items.update('a', () => Promise.reject(new Error('sold out'))),
        { message: 'sold out' },
      );
      await t.throwsAsync(
        items.update('a', () => undefined as never),
        { code: 'bad-request' },
      );
      t.like(await storeOf(db, store).getVersion('a'), { value: '{"left":40}', expiresAt });
    },
  );

staged('a transaction has typed values, and commits nothing beside one that is not accepted', {}, async (t, { db }) => {
  const slow = Item.refine(async ({ left }) => left < 10);
  const read = await db.atomic().transaction(async (tx) => {
    void tx.json(Item).set('a', { left: 1 });
    await tx.json(slow).set('b', { left: 2 });
    return tx.json(Item).get('a');
  });
  t.deepEqual([read, await db.database(16).json(Item).get('b')], [{ left: 1 }, { left: 2 }]);
  const careless = db.atomic().transaction((tx) => {
    tx.delete('a');
    void tx.json(slow).set('b', { left: 11 });
  });
  await t.throwsAsync(careless, { code: 'bad-request' });
  t.true(await db.atomic().contains('a'));
});

for (const store of [0, 16, SPACE]) {
  staged(`an update in ${titleOf(store)} keeps an expiry that has changed while it ran`, {}, async (t, { db }) => {
    const database = storeOf(db, store);
    for (const [before, meanwhile] of [
      [4000, 3_600_000],
      [undefined, 60_000],
      [4000, undefined],
    ]) {
      await database.set('a', '1', before ? { ttlMs: before } : {});
      let expiresAt: Date | undefined;
      await database.json<number>().update('a', async (count = 0) => {
        await database.set('a', '1', meanwhile ? { ttlMs: meanwhile } : {});
        ({ expiresAt } = await database.getVersion('a'));
        return count + 1;
      });
      t.like(await database.getVersion('a'), { value: '2', expiresAt });
    }
  });

  staged(`an update in ${titleOf(store)} counts once when its reply is lost`, { nodes: 3 }, async (t, stage) => {
    const counts = storeOf(stage.db, store).json<number>();
    await counts.set('a', 0);
    const { owners } = await stage.db.explain(store === 0 ? 'a' : store === 16 ? databaseKeyPrefix(16) : SPACE);
    const updated = counts.update('a', (count = 0) => {
      stage.world.cut(stage.cluster.nameOf(owners[0].node) as string, 'operator', { oneWay: true });
      return count + 1;
    });
    t.deepEqual([await updated, await counts.get('a')], [1, 1]);
  });
}

staged('a generated default is stored by set, update and a transaction', {}, async (t, { db }) => {
  let made = 0;
  const Order = z.object({ item: z.string(), id: z.int().default(() => ++made) });
  const orders = db.atomic().json(Order);
  await orders.set('a', { item: 'tea' });
  const { id } = await orders.update('b', () => ({ item: 'tea' }));
  await db.atomic().transaction((tx) => tx.json(Order).set('c', { item: 'tea' }));
  for (const key of 'abc') t.deepEqual(await orders.get(key), await orders.get(key));
  t.is((await orders.get('b'))?.id, id);
});

for (const store of [0, 16, SPACE])
  staged(
    `typed values in ${titleOf(store)} are created once, read many at a time, and deleted`,
    {},
    async (t, { db }) => {
      const items = storeOf(db, store).json(Item);
      t.deepEqual(await Promise.all([1, 2].map((left) => items.setIfAbsent('a', { left }, { ttlMs: 9000 }))), [
        true,
        false,
      ]);
      t.truthy((await storeOf(db, store).getVersion('a')).expiresAt);
      await t.throwsAsync(items.setIfAbsent('b', { left: -1 }), { code: 'bad-request' });
      await storeOf(db, store).set('text', 'no JSON');
      const results = await resultsOf(items.getMany(['a', 'b', 'text', '']));
      t.deepEqual(
        results.map(({ value, error }) => error?.code ?? value),
        [{ left: 1 }, undefined, 'wrong-type', 'key-empty'],
      );
      await items.delete('a');
      t.is(await items.get('a'), undefined);
      await t.throwsAsync(storeOf(db, store).set('a', { left: 1 } as never), { message: /db\.json\(\)\.set/ });
    },
  );
