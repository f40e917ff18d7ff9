import { libraryClient } from '../harness/simulator/actors/connections.js';
import { createApplication } from '../provisioning/staged-applications.js';
import { staged } from './support/staged.js';

staged(
  'keyPrefix is before every name and in no result, and bars atomic databases',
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
    for (const open of [() => shop.atomic(), () => shop.database(16)])
      t.throws(open, { code: 'bad-request', message: /does not reach into atomic databases/ });
    t.deepEqual((await Array.fromAsync(shop.keys())).sort(), [...'abcdefg']);
    t.deepEqual((await Array.fromAsync(db.database(0).keys())).sort(), [
      'a',
      ...[...'abcdefg'].map((name) => `shop:${name}`),
    ]);
    t.deepEqual([await Array.fromAsync(shop.counters()), await Array.fromAsync(db.counters())], [['n'], ['shop:n']]);
    t.deepEqual([await db.database(3).get('shop:h'), (await shop.quorumGet('a')).value], ['7', '1']);
    t.deepEqual(await Array.fromAsync(shop.database(3).entries()), [{ key: 'h', value: '7' }]);
    const watch = shop.watch({ prefix: 'a' });
    await watch.next();
    t.like((await watch.next()).value, { key: 'a', value: '1' });
    await t.throwsAsync(shop.get(''), { code: 'key-empty' });
  },
);

staged('atomic(n) is a database of the access key', {}, async (t, stage) => {
  const own = stage.withGrants({ atomicFrom: 40, atomicCount: 2 });
  await Promise.all([own.atomic(1).set('a', '1'), own.atomic(1).hash('h').set('f', 'v')]);
  t.deepEqual((await Array.fromAsync(stage.db.database(41).keys())).sort(), ['a', 'h']);
  await t.throwsAsync(own.atomic(2).get('a'), { message: /0 to 1, and not 2/ });
});

staged("only an application's own keyPrefix goes with its atomic databases", {}, async (t, stage) => {
  await (await createApplication(stage, 'shop', { memory: 2 ** 20, databases: 1 })).atomic().set('a', '1');
  const key = { id: 'shop.0123abcd', secret: new Uint8Array(32) };
  for (const keyPrefix of ['shop:acme:', 'shop', 'blog:']) {
    const tenant = libraryClient(stage.cluster, stage.ports, { key, keyPrefix });
    t.throws(() => tenant.atomic(), { code: 'bad-request' });
    await tenant.close();
  }
});
