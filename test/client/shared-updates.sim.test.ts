import { AsyncLocalStorage } from 'node:async_hooks';
import { type MemDbError, Opcode } from '@memdb/protocol';
import test from 'ava';
import { FakeWorld } from '../harness/support/fake-world.js';
import { clientOn, cutOff, failureOf, pass, withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

const next = (count = 0): number => count + 1;
const many = <Item>(length: number, make: (at: number) => Item): Item[] => Array.from({ length }, (_, at) => make(at));
const fateOf = (call: Promise<unknown>): Promise<unknown> => call.catch(({ code, message }) => code ?? message);

for (const store of [0, 16, SPACE])
  test(`waiting updates in ${titleOf(store)} share one read and one write, and each has its own result`, (t) =>
    withClient({}, async (db) => {
      const database = storeOf(db, store);
      await database.set('left', '150');
      const [before, buyer, seen] = [db.stats.operations, new AsyncLocalStorage<number>(), [] as unknown[]];
      const buy = async (left = 0): Promise<number> => {
        seen.push(buyer.getStore());
        if (left === 0) throw new Error('sold out');
        return left - 1;
      };
      const fates = many(200, (at) => buyer.run(at, () => fateOf(database.json<number>().update('left', buy))));
      t.deepEqual(
        await Promise.all(fates),
        many(200, (at) => (at < 150 ? 149 - at : 'sold out')),
      );
      t.deepEqual([db.stats.operations - before, await database.get('left')], [2, '0']);
      t.deepEqual(
        seen,
        many(200, (at) => at),
      );
    }));

test('after a conflict all functions run again, also one that has thrown on a result that was never stored', (t) =>
  withClient({}, async (db) => {
    const stock = db.json<number>();
    await stock.set('left', 1);
    let runs = 0;
    const buy = (left = 0): number => {
      if (runs++ === 0) void stock.set('left', 5, { consistency: 'serial' });
      if (left === 0) throw new Error('sold out');
      return left - 1;
    };
    t.deepEqual(await Promise.all(many(3, () => stock.update('left', buy))), [4, 3, 2]);
  }));

test('no update returns before its write is answered, and all whose results it has share an unknown outcome', (t) =>
  withClient({}, async (db, cluster) => {
    const counts = (await clientOn(cluster, 'deaf')).json<number>();
    const deafen = (count = 0): number => {
      cutOff(cluster, 'deaf', true);
      return count + 1;
    };
    const refuse = (): never => {
      throw new Error('no');
    };
    const calls = [deafen, refuse, next].map((change) => counts.update('a', change).catch((error) => error));
    const errors = (await Promise.all(calls)) as MemDbError[];
    t.deepEqual(
      errors.map(({ outcome }) => outcome),
      ['unknown', 'not-applied', 'unknown'],
    );
    t.is(errors[0].operationId, errors[2].operationId);
    t.deepEqual([await db.resolve(`${errors[2].operationId}`), await db.get('a')], ['applied', '2']);
  }));

test('a call with a short time or a signal does not wait for the write of a patient one', (t) =>
  withClient({}, async (_, cluster) => {
    const counts = (await clientOn(cluster, 'deaf')).json<number>();
    const stopper = new AbortController();
    const startMs = cluster.world.nowMs;
    const deafen = (count = 0): number => {
      cutOff(cluster, 'deaf', true);
      return count + 1;
    };
    const patient = failureOf(counts.update('a', deafen, { timeoutMs: 9000 }));
    const [brief, stopped] = [{ timeoutMs: 200 }, { signal: stopper.signal }].map((options) =>
      failureOf(counts.update('a', next, options)),
    );
    t.regex(await brief, /^timeout unknown/);
    stopper.abort();
    t.regex(await stopped, /^aborted unknown/);
    t.true(cluster.world.nowMs - startMs < 400);
    t.regex(await patient, /^\S+ unknown/);
  }));

test('a function that is slow, hangs, or waits for another update of its key holds up no other', (t) =>
  withClient({}, async (db, cluster) => {
    const counts = db.json<number>();
    let inner: Promise<number> | undefined;
    const waiting = [
      (count = 0) => pass(cluster, 700).then(() => count + 1),
      () => new Promise<number>(() => {}),
      (count = 0) => {
        inner ??= counts.update('a', next);
        return inner.then(() => count + 1);
      },
    ].map((change) => fateOf(counts.update('a', change, { timeoutMs: 4000 })));
    t.deepEqual(await Promise.all(many(3, () => counts.update('a', next, { timeoutMs: 100 }))), [1, 2, 3]);
    t.deepEqual([await Promise.all(waiting), await inner], [[6, 'timeout', 5], 4]);
  }));

test('functions that wait all count, in few rounds, amid a stream of quick ones', (t) =>
  withClient({}, async (db, cluster) => {
    const counts = db.json<number>();
    const slowly = (ms: number) => counts.update('a', (count = 0) => pass(cluster, ms).then(() => count + 1));
    let [isOver, quick] = [false, 0];
    const stream = (async () => {
      for (; !isOver; quick++) await counts.update('a', next, { timeoutMs: 400 });
    })();
    const results = await Promise.all([...many(100, () => slowly(2)), ...many(3, () => slowly(200))]);
    isOver = true;
    await stream;
    t.deepEqual([new Set(results).size, await counts.get('a')], [103, 103 + quick]);
  }));

test('an update that has ended before the write leaves no trace in it', (t) =>
  withClient({}, async (db) => {
    const counts = db.json<number>();
    const stopper = new AbortController();
    const abort = (count = 0): number => {
      stopper.abort();
      return count + 1;
    };
    const first = counts.update('a', next);
    const stopped = failureOf(counts.update('a', (count = 0) => count + 100, { signal: stopper.signal }));
    t.deepEqual(await Promise.all([first, counts.update('a', abort)]), [1, 2]);
    t.regex(await stopped, /^aborted not-applied/);
    t.regex(await failureOf(counts.update('a', next, { signal: stopper.signal })), /^aborted not-applied/);
    t.is(await counts.get('a'), 2);
  }));

for (const store of [0, 16, SPACE])
  test(`in ${titleOf(store)} only the update whose value is too long fails, and each expiry counts in its turn`, (t) =>
    withClient({ valueBytesMax: 4096 }, async (db) => {
      const database = storeOf(db, store);
      const texts = database.json<string>();
      const fates = many(9, (at) =>
        fateOf(texts.update('a', (text = '') => text + `${at}`.repeat(at === 5 ? 5000 : 1))),
      );
      t.deepEqual([(await Promise.all(fates))[5], await texts.get('a')], ['value-too-large', '01234678']);
      const append = (options = {}) => texts.update('b', (text = '') => `${text}x`, options);
      const expiresAt = new Date('2030-01-01Z');
      await Promise.all([append({ ttlMs: 5000 }), append({ expiresAt }), append()]);
      t.like(await database.getVersion('b'), { value: '"xxx"', expiresAt });
      await Promise.all([append({ expiresAt: new Date(1000) }), append()]);
      t.like(await database.getVersion('b'), { value: '"x"', expiresAt: undefined });
      const ends = [new Date(1000), new Date(1000), expiresAt, expiresAt];
      t.deepEqual(
        await Promise.all(ends.map((end) => database.json<number>().update('c', next, { expiresAt: end }))),
        [1, 1, 1, 2],
      );
    }));

test('updates whose time ends while their write is refused fail with that refusal', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const server of fake.cluster.servers)
    server.script = (request) => {
      if (request.opcode !== Opcode.cas) return undefined;
      fake.world.at(fake.world.nowMs + 80, () => request.session.sendError(request, 'value-too-large'));
      return 'handled';
    };
  const fates = many(8, () => fateOf(db.json<number>().update('a', next, { timeoutMs: 200 })));
  t.deepEqual(await fake.settle(Promise.all(fates)), Array(8).fill('value-too-large'));
});
