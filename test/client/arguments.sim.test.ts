import { connect } from '@memdb/client';
import test from 'ava';
import { commandIn, cutOff, failureOf, withClient } from './support/client-stage.js';

/** An argument that only JavaScript lets through. */
const slip = (argument: unknown): never => argument as never;

test('malformed arguments are refused in every kind of database, and change nothing', (t) =>
  withClient({}, async (client) => {
    const refuses = async (pattern: RegExp, call: () => unknown): Promise<void> => {
      const failure = await failureOf(Promise.resolve().then(call));
      t.regex(failure, new RegExp(`^bad-request not-applied.*${pattern.source}`), `${call}`);
    };
    for (const db of [client, client.database(1), client.database(16), client.space('tenant')]) {
      await db.set('k', 'old');
      await refuses(/has no value/, () => db.compareAndSet('k', slip({ expected: 'old', value: 'new' })));
      await refuses(/has no expect/, () => db.compareAndSet('n', slip({ expect: 'old', next: 'new' })));
      await refuses(/has no ttlMs/, () => db.compareAndSet('k', slip({ expected: 'old', next: 'new', ttlMs: 9 })));
      await refuses(/cas takes/, () => db.compareAndSet('k', slip('old')));
      for (const entries of [['name', 'Ada'], { name: 'Ada' }, [['name', 'Ada', { ttlMs: 9 }]]])
        await refuses(/array of pairs/, () => db.setMany(slip(entries)));
      await refuses(/keys are an array/, () => db.getMany('ab'));
      await refuses(/keys are an array/, () => db.getManyBytes(slip(Uint8Array.of(1))));
      await refuses(/by prefix/, () => db.keys(slip({ key: 'k' })));
      await refuses(/options are an object/, () => db.set('k', 'new', slip(new Date(5))));
      await refuses(/options are an object/, () => db.sortedSet('z').range(0, 1, slip(true)));
      await refuses(/not "5000"/, () => client.lock('l', { leaseMs: slip('5000') }));
      await refuses(/not "1"/, () => db.sortedSet('z').range(0, slip('1')));
      await refuses(/not undefined/, () => db.hash('h').setMany(slip([['a'], ['b']])));
      t.deepEqual(await Array.fromAsync(db.keys({ prefix: 'n' })), []);
      t.true((await db.compareAndSet('k', slip({ key: 'k', expected: 'old', next: 'new' }))).applied);
      t.true((await db.compareAndSet('k', { expected: 'new' })).applied);
    }
    for (const change of [
      '{ "then": { "set": "v", "ttlMs": 9 } }',
      '{ "then": { "add": 1, "maximum": 0 } }',
      '{ "if": { "value": "a", "not": "b" } }',
      '{ "expiry": { "ttlMs": 9, "unlessset": true } }',
    ])
      await refuses(/has no/, () => client.change('k', JSON.parse(change)));
    await refuses(/one key/, () => client.database(16).transaction((tx) => tx.delete.apply(tx, slip(['a', 'b']))));
    await client.database(16).transaction((tx) => tx.set('a', 'lasting', slip(null)));
    await refuses(/not delete/, () => client.change('k', slip('delete')));
    await refuses(/by prefix/, () => client.watch(slip({ key: 'k' })));
    await refuses(/options are an object/, () => client.admin.kill(1, slip(true)));
    await refuses(/options are an object/, () => connect('', slip(5000)));
  }));

test("a client's default consistency fails no call, and the limits of a handle hold for its calls", (t) =>
  withClient(
    {},
    async (db, cluster) => {
      t.true(await db.cas('k', undefined, 'v'));
      t.deepEqual(await Array.fromAsync(db.keys()), ['k']);
      cutOff(cluster, 'client');
      const limits = { timeoutMs: 50 };
      const beganAtMs = cluster.world.nowMs;
      const counter = db.counter('c', limits);
      const calls = [
        counter.add(1n),
        counter.get(),
        counter.tryAdd(1n, { max: 1n }),
        db.election('e', limits).campaign('v'),
      ];
      for (const failure of await Promise.all(calls.map(failureOf))) t.regex(failure, /^timeout/);
      t.true(cluster.world.nowMs - beganAtMs < 1000);
    },
    { consistency: 'all' },
  ));

test('an atomic database has its own limit for keys', (t) =>
  withClient({ valueBytesMax: 20_000 }, async (db) => {
    const key = 'k'.repeat(16_384);
    t.regex(await failureOf(db.set(key, 'v')), /^key-too-large/);
    await db.atomic().set(key, 'v');
    t.regex(await failureOf(db.atomic().set(`${key}k`, 'v')), /^key-too-large/);
    t.is(await commandIn(db, 16, 'set', 'k'.repeat(20_000), 'v'), '+OK\r\n');
    t.regex(await commandIn(db, 16, 'set', 'k'.repeat(20_001), 'v'), /limits.max_value/);
  }));
