import { resultsOf } from '@memdb/client/tools';
import test from 'ava';
import { keyOf, keysOfAllKinds } from '../harness/support/restricted-keys.js';
import { clientOn, failureOf, withClient } from './support/client-stage.js';

const REFUSED = /^not-permitted not-applied/;

test('a restricted key has the rights of Redis commands in databases, transactions, locks and elections', (t) => {
  const keys = keysOfAllKinds();
  return withClient(
    { keysOf: () => keys },
    async (db, cluster) => {
      const shop = await clientOn(cluster, 'shop', { key: keyOf('shop') });
      const bank = shop.database(16);
      await db.database(16).setMany(['catalog:a', 'other:a'].map((key) => [key, '1']));
      await bank.transaction(async (tx) => tx.set('shop:a', `${await tx.get('catalog:a')}`, { ttlMs: 60_000 }));
      t.regex(await failureOf(bank.transaction((tx) => tx.get('other:a'))), REFUSED);
      for (const isDeleted of [false, true]) {
        const overstep = bank.transaction((tx) => {
          tx.set('shop:a', 'changed');
          if (isDeleted) tx.delete('catalog:a');
          else tx.set('catalog:a', 'changed');
        });
        t.regex(await failureOf(overstep), REFUSED);
      }
      t.deepEqual(
        (await resultsOf(bank.getMany(['shop:a', 'other:a', 'catalog:a']))).map(
          ({ value, error }) => value ?? error?.code,
        ),
        ['1', 'not-permitted', '1'],
      );
      t.deepEqual((await Array.fromAsync(bank.keys())).sort(), ['catalog:a', 'shop:a']);
      for (const number of [1, 17]) t.regex(await failureOf(shop.database(number).get('shop:a')), REFUSED);

      const held = await db.lock('shop:lock');
      const waiting = shop.lock('shop:lock');
      await db.election('catalog:leader').campaign('first');
      t.is(await shop.election('catalog:leader').leader(), 'first');
      await held.release();
      t.true((await waiting).isHeld());
      t.regex(await failureOf(shop.lock('catalog:leader')), REFUSED);
      t.regex(await failureOf(shop.tryLock('catalog:free')), REFUSED);
      t.regex(await failureOf(shop.election('other:leader').observe().next()), REFUSED);
    },
    { key: keyOf('full') },
  );
});
