import { createClient } from '@memdb/client';
import test from 'ava';
import { failureOf, withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

const [CUT, OTHER_CUT] = ['shop 😀', 'shop 🦊'].map((name) => name.slice(0, 6));
const REFUSED = /^bad-request not-applied: .*half of a surrogate pair/;

for (const store of [0, 3, 16, SPACE]) {
  test(`${titleOf(store)} refuses a name with half of a surrogate pair`, (t) =>
    withClient({}, async (db) => {
      const keys = storeOf(db, store);
      const calls = [
        () => keys.get(CUT),
        () => keys.set(CUT, 'v'),
        () => keys.setMany([[CUT, 'v']]),
        () => keys.cas(CUT, undefined, 'v'),
        () => keys.change(CUT, {}),
        () => keys.json().update(CUT, () => 1),
        () => keys.list(CUT).size(),
        () => keys.hash('h').set(CUT, 'v'),
        () => keys.hash('h').getMany(['a', CUT]),
        () => keys.setOf('s').add(['a', CUT]),
        () => keys.sortedSet('z').add(CUT, 1),
        () => Array.fromAsync(keys.keys({ prefix: CUT })),
        () => Array.fromAsync(keys.range({ start: CUT })),
        () => keys.deleteRange({ start: 'a', end: CUT }),
        () => keys.watch({ prefix: CUT }),
      ];
      if (store === 16 || store === SPACE)
        calls.push(
          () => keys.transaction((tx) => tx.set(CUT, 'v')),
          () => keys.transaction((tx) => tx.setOf('s').add(CUT)),
        );
      for (const call of calls) t.regex(await failureOf(Promise.try<unknown, []>(call)), REFUSED, `${call}`);
      t.deepEqual(await Array.fromAsync(keys.keys()), []);
    }));

  test(`${titleOf(store)} stores a value with half of a surrogate pair, and compares it as it reads it`, (t) =>
    withClient({}, async (db) => {
      const keys = storeOf(db, store);
      const stored = CUT.toWellFormed();
      await Promise.all([keys.set('k', CUT), keys.hash('h').set('f', CUT), keys.list('l').pushLast(CUT)]);
      t.is(await keys.hash('h').get('f'), stored);
      t.is(await keys.list('l').delete(OTHER_CUT), 0);
      t.false((await keys.change('k', { if: { value: OTHER_CUT }, then: 'delete' })).applied);
      t.like(await keys.compareAndSet('k', { expected: OTHER_CUT, next: 'taken' }), { applied: false, actual: stored });
      t.true(await keys.cas('k', stored, 'next'));
    }));

  test(`${titleOf(store)} takes the bytes of a call when it is made`, (t) =>
    withClient({}, async (db, cluster) => {
      const keys = storeOf(db, store);
      const buffer = Buffer.from('a');
      const inTurn = (letter: string, call: () => Promise<unknown>) => {
        buffer.write(letter);
        return call();
      };
      // The calls are retried.
      cluster.world.pause(cluster.names[0]);
      const calls = [
        inTurn('a', () => keys.set(buffer, buffer)),
        inTurn('b', () => keys.setMany([[buffer, buffer]])),
        inTurn('c', () => keys.cas(buffer, undefined, buffer)),
        inTurn('c', () => keys.cas(buffer, buffer, buffer)),
        inTurn('d', () => keys.change(buffer, { then: { set: buffer } })),
        inTurn('e', () => keys.json().set(buffer, 1)),
        inTurn('f', () => keys.hash(buffer).set(buffer, buffer)),
        inTurn('a', () => keys.get(buffer)),
      ];
      buffer.write('z');
      const results = await Promise.all(calls);
      t.deepEqual([results[3], results[7]], [true, 'a']);
      const values = (await keys.getMany([...'abcdez'])).map(({ value }) => value);
      t.deepEqual([...values, await keys.hash('f').get('f')], [...'abcd1', undefined, 'f']);
      cluster.world.resume(cluster.names[0]);
    }));
}

test('spaces, counters, locks and the prefix of a client refuse half of a surrogate pair', (t) =>
  withClient({}, async (db, cluster) => {
    const options = {
      seeds: ['a:1'],
      key: { id: 'a', secret: new Uint8Array(32) },
      ports: cluster.world.createPorts('b'),
    };
    for (const call of [
      () => db.space(CUT),
      () => db.counter(CUT),
      () => db.lock(CUT),
      () => db.election(CUT),
      () => db.claimPeriod(CUT, 60_000),
      () => createClient({ ...options, keyPrefix: CUT }),
    ])
      t.regex(await failureOf(Promise.try<unknown, []>(call)), REFUSED, `${call}`);
  }));
