/// <reference lib="esnext.temporal" />
import { keyOf, queue, table } from '@memdb/client';
import test from 'ava';
import { clientOn, cutOff, failureOf, pass, withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

const INSTANT = Temporal.Instant.from('2040-01-01T00:00:00.1239Z');
const DATE = new Date('2040-01-01T00:00:00.123Z');
const SECOND = Temporal.Duration.from({ seconds: 1 });

for (const store of [0, 16, SPACE]) {
  test(`${titleOf(store)} takes an Instant for a Date, and a Duration for milliseconds`, (t) =>
    withClient({}, async (db, cluster) => {
      const keys = storeOf(db, store);
      await keys.set('a', 'v', { expiresAt: INSTANT, timeoutMs: SECOND });
      await keys.change('b', { then: { set: 'v' }, expiry: { at: INSTANT } });
      for (const key of 'ab') t.deepEqual((await keys.getVersion(key)).expiresAt, DATE);
      await keys.set('a', 'v', { ttlMs: SECOND });
      await keys.change('b', { expiry: { ttlMs: SECOND } });
      await keys.list('c').pushLast('v');
      await keys.list('c').expire({ ttlMs: SECOND });
      if (store === 0) await keys.json().update('d', () => 1, { ttlMs: SECOND });
      else await keys.transaction((tx) => tx.set('d', 'v', { ttlMs: SECOND }));
      const present = () => Promise.all([...'abcd'].map((key) => keys.contains(key)));
      t.deepEqual(await present(), Array(4).fill(true));
      await pass(cluster, 1500);
      t.deepEqual(await present(), Array(4).fill(false));
    }));

  test(`${titleOf(store)} refuses any object of the platform in the place of options`, (t) =>
    withClient({}, async (db) => {
      const keys = storeOf(db, store);
      for (const options of [SECOND, INSTANT, DATE, /ttl/, new URL('http://a'), new Error('a'), Object(5)])
        t.regex(await failureOf(keys.set('a', 'v', options)), /^bad-request .*options are an object/);
      t.false(await keys.contains('a'));
    }));

  test(`\`await using\` ends a watch, a range and a listing in ${titleOf(store)}`, (t) =>
    withClient({}, async (db) => {
      const keys = storeOf(db, store);
      await keys.setMany([...'abc'].map((key) => [key, 'v']));
      const range = keys.range();
      for (const iterator of [keys.watch(), range, keys.keys(), keys.entries()]) {
        {
          await using used = iterator;
          t.false((await used.next()).done);
        }
        t.true((await iterator.next()).done);
      }
      t.like((await keys.range({ cursor: range.cursor }).next()).value, { key: 'b' });
    }));
}

test('a Duration limits calls, leases and periods', (t) =>
  withClient({}, async (db, cluster) => {
    const hour = Temporal.Duration.from({ hours: 1 });
    t.deepEqual([await db.claimPeriod('job', hour), await db.claimPeriod('job', 3_600_000)], [true, false]);
    await db.counter('c', { expiresAt: INSTANT }).add(1n);
    t.deepEqual((await db.counter('c').parts())[0].expiresAt, DATE);
    await using _lock = await db.lock('l', { leaseMs: hour });
    t.regex(await failureOf(db.lock('l', { timeoutMs: SECOND })), /^timeout .*1000 ms/);
    const other = await clientOn(cluster, 'other', { timeoutMs: SECOND, connectTimeoutMs: hour });
    cutOff(cluster, 'other');
    t.regex(await failureOf(other.get('a')), /1000 ms/);
    await other.close();
  }));

test('a Duration whose length varies, or is not above zero, is refused', (t) =>
  withClient({}, async (db) => {
    for (const duration of ['P1M', 'P1W', 'P1Y', 'PT0S', '-PT1S'])
      t.regex(await failureOf(db.set('a', 'v', { ttlMs: Temporal.Duration.from(duration) })), /^bad-request .*ttlMs/);
  }));

test('an Instant in a key is the Date of its millisecond', (t) => {
  t.is(keyOf('event', INSTANT), keyOf('event', DATE));
});

test('jobs and tables take an Instant for a Date, and a Duration for milliseconds', (t) =>
  withClient({}, async (db, cluster) => {
    const [space, mails] = [db.space(SPACE), queue<string>('mails', undefined, { backoffMs: SECOND })];
    t.is(mails.backoffMs, 1000);
    await space.enqueue(mails, 'soon', { delayMs: SECOND });
    await space.transaction((tx) => tx.enqueue(mails, 'late', { at: INSTANT }));
    const ran: string[] = [];
    const worker = db.work(mails, ({ data }) => ran.push(data), { leaseMs: SECOND, timeoutMs: SECOND });
    await pass(cluster, 500);
    t.deepEqual(ran, []);
    await pass(cluster, 2500);
    t.deepEqual(ran, ['soon']);
    await worker.stop(SECOND);
    await using waiting = space.jobs(mails).list('waiting');
    t.like((await waiting.next()).value, { data: 'late', at: DATE });

    type Row = { at: string };
    const rows = space.table(table<Row, Row, { at: ['at'] }>('event', undefined, { at: ['at'] }));
    await rows.set(INSTANT, { at: '2040-01-01T00:00:00.000Z' });
    const whole = Temporal.Instant.from('2040-01-01T00:00:00Z');
    t.deepEqual((await rows.by('at', whole).first())?.id, DATE);
    t.is(await rows.by('at').count({ start: whole, end: INSTANT }), 1);
  }));
