import { z } from 'zod';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { staged } from './support/staged.js';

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

for (const number of [0, 16])
  staged(
    `concurrent updates in database ${number} all count, and keep the expiry`,
    { nodes: 3 },
    async (t, { db, cluster, world }) => {
      const other = libraryClient(cluster, world.createPorts('other'), { timeoutMs: 5000 });
      const [items, others] = [db, other].map((client) => client.database(number).json(Item));
      await items.set('a', { left: 0 }, { ttlMs: 60_000 });
      const { expiresAt } = await db.database(number).getVersion('a');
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
      t.like(await db.database(number).getVersion('a'), { value: '{"left":40}', expiresAt });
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
