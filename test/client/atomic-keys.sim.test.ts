import type { MemDbError } from '@memdb/client';
import test from 'ava';
import { clientOn, cutOff, failureOf, pass, withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

for (const store of [0, 16, SPACE]) {
  test(`change does the same in ${titleOf(store)}`, (t) =>
    withClient({ valueBytesMax: 4096 }, async (db, cluster) => {
      const keys = storeOf(db, store);
      const at = new Date('2030-01-01Z');
      t.like(await keys.change('k', { if: 'present', then: { set: 'a' } }), { applied: false, before: undefined });
      const made = await keys.change('k', { if: 'absent', then: { set: 'a' }, expiry: { at } });
      t.like(await keys.getVersion('k'), { value: 'a', expiresAt: at, stamp: made.stamp });
      const appended = await keys.change('k', { if: { stamp: made.stamp }, then: { append: 'b' } });
      t.like(appended, { applied: true, before: 'a', expiresAt: at });
      t.like(await keys.change('k', { if: { stamp: made.stamp }, then: 'delete' }), { applied: false, before: 'ab' });
      t.regex(await failureOf(keys.change('k', { then: { add: 1 } })), /^no-number not-applied/);
      t.regex(await failureOf(keys.change('k', { then: { append: 'x'.repeat(4095) } })), /^value-too-large/);
      t.like(await keys.change('k', { if: { not: 'a' }, then: 'delete' }), { applied: true, before: 'ab' });
      t.false(await keys.contains('k'));

      const use = () => keys.change('quota', { then: { add: 1, max: 2 }, expiry: { ttlMs: 5000, unlessSet: true } });
      t.is((await use()).sum, 1n);
      await pass(cluster, 3000);
      t.like([await use(), await use()], [{ sum: 2n }, { applied: false, before: '2' }]);
      await pass(cluster, 3000);
      t.is((await use()).sum, 1n);
      await keys.list('list').pushLast('x');
      t.regex(await failureOf(keys.change('list', { then: { add: 1 } })), /^wrong-type not-applied/);
    }));

  for (const value of ['held', 'other'])
    test(`resolve settles a change without an answer in ${titleOf(store)}, whose key is ${value}`, (t) =>
      withClient({}, async (db, cluster) => {
        await storeOf(db, store).set('k', value);
        const deaf = await clientOn(cluster, 'deaf');
        cutOff(cluster, 'deaf', true);
        const change = storeOf(deaf, store).change('k', { if: { value: 'held' }, then: { set: 'free' } });
        const { operationId = '' } = (await change.catch((error) => error)) as MemDbError;
        t.is(await db.resolve(operationId), value === 'held' ? 'applied' : 'not-applied');
      }));

  test(`a watch of ${titleOf(store)} reports values, collections, deletions and expiries`, (t) =>
    withClient({}, async (db) => {
      const keys = storeOf(db, store);
      await keys.set('k0', 'old');
      const watch = keys.watch({ prefix: 'k' });
      const next = async (...expected: string[]): Promise<void> => {
        for (const text of expected) {
          const { value: event } = await watch.next();
          t.is([event?.kind, event?.key, event?.value ?? event?.collection].join(' ').trim(), text);
        }
      };
      await next('gap', 'put k0 old', 'synced');
      await keys.set('other', 'x');
      await keys.set('k0', 'new');
      await next('put k0 new');
      await keys.hash('k1').set('f', 'v');
      await next('collection k1 hash');
      await keys.delete('k0');
      await next('delete k0');
      await keys.set('k0', 'brief', { ttlMs: 1000 });
      await next('put k0 brief', 'delete k0');
    }));

  test(`a watch of ${titleOf(store)} from now has what the program writes next`, (t) =>
    withClient({}, async (db) => {
      const keys = storeOf(db, store);
      await keys.setMany(['kept', 'gone'].map((key) => [key, 'old']));
      const watch = keys.watch({ from: 'now' });
      await keys.delete('gone');
      t.like(
        [(await watch.next()).value, (await watch.next()).value],
        [{ kind: 'synced' }, { kind: 'delete', key: 'gone' }],
      );
    }));
}
