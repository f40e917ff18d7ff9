import { libraryClient } from '../harness/simulator/actors/connections.js';
import { all, staged } from './support/staged.js';

staged(
  'keyPrefix is before every name outside atomic databases, and in no result',
  {},
  async (t, { db, cluster, world }) => {
    const shop = libraryClient(cluster, world.createPorts('shop'), { keyPrefix: 'shop:' });
    await db.set('a', 'of another');
    await shop.set('a', '1');
    await shop.cas('b', undefined, '2');
    await shop.change('c', { then: { add: 3 } });
    await shop.hash('d').set('f', '4');
    await shop.lock('e');
    t.like(await shop.setMany([['f', '5']]), [{ key: 'f' }]);
    await shop.json().update('g', () => 6);
    await shop.counter('n').add(1n);
    await shop.database(3).set('h', '7');
    await shop.atomic().set('i', '8');
    t.deepEqual((await all(shop.keys())).sort(), [...'abcdefg']);
    t.deepEqual((await all(db.database(0).keys())).sort(), ['a', ...[...'abcdefg'].map((name) => `shop:${name}`)]);
    t.deepEqual([await all(shop.counters()), await all(db.counters())], [['n'], ['shop:n']]);
    t.deepEqual(
      [await db.database(3).get('shop:h'), await db.database(16).get('i'), (await shop.quorumGet('a')).value],
      ['7', '8', '1'],
    );
    t.deepEqual(await all(shop.database(3).entries()), [{ key: 'h', value: '7' }]);
    const watch = shop.watch({ prefix: 'a' });
    await watch.next();
    t.like((await watch.next()).value, { key: 'a', value: '1' });
    await t.throwsAsync(shop.get(''), { code: 'key-empty' });
  },
);

staged('atomic(n) is a database of the access key', {}, async (t, stage) => {
  const own = stage.withGrants({ atomicFrom: 40, atomicCount: 2 });
  await Promise.all([own.atomic(1).set('a', '1'), own.atomic(1).hash('h').set('f', 'v')]);
  t.deepEqual((await all(stage.db.database(41).keys())).sort(), ['a', 'h']);
  await t.throwsAsync(own.atomic(2).get('a'), { message: /0 to 1, and not 2/ });
});
