import { resultsOf } from '@memdb/client/tools';
import test from 'ava';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { failureOf, pass, withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

for (const store of [0, 3, 16, SPACE]) {
  test(`${titleOf(store)} of the client stores, compares and lists keys that no other store sees`, (t) =>
    withClient({ valueBytesMax: 4096 }, async (db, cluster) => {
      const [own, others] = [storeOf(db, store), [0, 3, 4, 16, 17].filter((other) => other !== store)];
      await db.space('other space').set('other', 'space');
      for (const other of others) await db.database(other).set('other', `${other}`);
      const bytes = Uint8Array.of(0, 255, 13, 10);
      void own.set('name', 'Ädä');
      t.is(await own.get('name'), 'Ädä', 'calls on one key keep their order');
      await own.set(bytes, bytes, { expiresAt: new Date('2030-01-01Z') });
      t.deepEqual([await own.getBytes(bytes), await own.get('other')], [bytes, undefined]);
      t.deepEqual((await own.getVersion(bytes)).expiresAt, new Date('2030-01-01Z'));
      t.deepEqual([await own.contains('name'), await own.contains('other')], [true, false]);

      t.deepEqual([await own.cas('c', undefined, 'a'), await own.cas('c', undefined, 'b')], [true, false]);
      t.deepEqual([await own.cas('c', undefined, undefined), await own.cas('c', 'b', undefined)], [false, false]);
      const [lost, won] = [
        await own.compareAndSet('c', { expected: 'x', next: 'y' }),
        await own.compareAndSet('c', { expected: 'a', next: 'b' }),
      ];
      t.deepEqual([lost.applied, lost.actual, won.applied, won.actual], [false, 'a', true, undefined]);
      t.true(won.stamp.counter > lost.stamp.counter);
      t.like(await own.getVersion('c'), { value: 'b', stamp: won.stamp, expiresAt: undefined });
      t.deepEqual([await own.cas('c', 'b', undefined), await own.cas('c', undefined, undefined)], [true, true]);
      t.true(await own.cas('brief', undefined, 'x', { ttlMs: 100 }));
      await pass(cluster, 2500);
      t.false(await own.contains('brief'));

      const entries = Array.from({ length: 1200 }, (_, index) => [`k*${index}`, `${index}`] as const);
      const stored = await resultsOf(own.setMany([['', 'x'], ['long', 'x'.repeat(4097)], ...entries]));
      t.deepEqual(
        stored.flatMap(({ key, error }) => (error === undefined ? [] : [key, error.code])),
        ['', 'key-empty', 'long', 'value-too-large'],
      );
      t.is(await own.hash('h').setMany([['f', 'v']]), 1);
      t.deepEqual(
        (await resultsOf(own.getMany(['k*7', 'none', 'h']))).map(({ key, value, error }) => [
          key,
          value ?? error?.code,
        ]),
        [
          ['k*7', '7'],
          ['none', undefined],
          ['h', 'wrong-type'],
        ],
      );
      t.deepEqual((await own.getManyBytes([bytes]))[0].value, bytes);
      t.is(new Set(await Array.fromAsync(own.keys({ prefix: 'k*' }))).size, 1200);
      t.is((await Array.fromAsync(own.keys())).length, store === 0 ? 1204 : 1203);
      t.deepEqual([...(await Array.fromAsync(own.keysBytes({ prefix: Uint8Array.of(0) })))[0]], [...bytes]);

      await Promise.all([own.list('l').pushLast(['a', 'b']), own.setOf('s').add('m'), own.sortedSet('z').add('m', 2)]);
      t.deepEqual([await own.list('l').popFirst(), await own.sortedSet('z').score('m')], ['a', 2]);
      t.deepEqual(
        [await Array.fromAsync(own.setOf('s').scan()), await db.database(others[0]).setOf('s').size()],
        [['m'], 0],
      );
      await own.delete('h');
      t.false(await own.contains('h'));
      t.regex(await failureOf(own.cas('l', undefined, 'x')), /^wrong-type not-applied/);
      t.regex(await failureOf(own.set('', 'x')), /^key-empty/);
    }));
}

test('Redis clients see the keys of the databases of the client', (t) =>
  withClient({ redis: true }, async (db, cluster) => {
    const redis = new RedisConnection(cluster.world.createPorts('redis'), 'n1', []);
    await redis.settled;
    const ask = (...words: string[]) => new Promise((resolve) => redis.send([words], (_, reply) => resolve(reply)));
    for (const number of [0, 15, 16, 255]) {
      await db.database(number).set('ours', `${number}`.padStart(3));
      await ask('SELECT', `${number}`);
      t.is(await ask('GET', 'ours'), `$3\r\n${`${number}`.padStart(3)}\r\n`);
      await ask('HSET', 'theirs', 'in', `${number}`);
      t.is(await db.database(number).hash('theirs').get('in'), `${number}`);
    }
  }));

test('a database of the client refuses what its kind cannot do, with the reason', (t) =>
  withClient({}, async (db) => {
    const [spread, atomic] = [db.database(15), db.database(16)];
    t.regex(await failureOf(spread.transaction(() => {})), /^not-supported.*all over the cluster.*db\.space\(/);
    t.regex(await failureOf(atomic.quorumGet('k')), /^not-supported.*replicated as a whole/);
    t.regex(await failureOf(atomic.set('k', 'v', { consistency: 'all' })), /^not-supported.*majority/);
    t.is((await spread.change('k', { then: { add: 2 } })).sum, 2n);
    t.is((await spread.quorumGet('k')).value, '2');
    t.deepEqual([spread.number, atomic.number], [15, 16]);
    for (const number of [-1, 256, 1.5, '16']) t.throws(() => db.database(number as number), { message: /0 to 255/ });
  }));
