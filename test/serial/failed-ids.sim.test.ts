import test from 'ava';
import { clientOn, withClient } from '../client/support/client-stage.js';

const SERIAL = { consistency: 'serial' } as const;

for (const format of [9, 10])
  test(`a burst of writes that change nothing needs no retry in format ${format}`, (t) =>
    withClient({ formats: new Map(['n1', 'n2', 'n3'].map((name) => [name, format])) }, async (db) => {
      await db.set('key', 'text', SERIAL);
      const { retries } = db.stats;
      const calls = Array.from({ length: 1500 }, (_, at) =>
        at % 2 === 0 ? db.cas('key', 'other', 'new') : db.change('key', { then: { add: 1 } }).catch(({ code }) => code),
      );
      t.deepEqual([...new Set(await Promise.all(calls))], [false, 'no-number']);
      t.is(db.stats.retries, retries);
    }));

test('a failed condition keeps its place behind a write that ends with an error', (t) =>
  withClient({}, async (db) => {
    await db.set('key', 'text', SERIAL);
    const [, { applied, before }] = await Promise.all([
      db.change('key', { then: { add: 1 } }).catch(() => {}),
      db.change('key', { if: { value: 'last' }, then: { set: 'passed' } }),
      db.set('key', 'last', SERIAL),
    ]);
    t.deepEqual([applied, before, await db.get('key', SERIAL)], [false, 'text', 'last']);
  }));

test('writes to many keys of an atomic database need no retry, although it drops the ids that they name', (t) =>
  withClient({}, async (db) => {
    const atomic = db.database(16);
    await atomic.set('first', 'value');
    const { retries } = db.stats;
    await Promise.all(Array.from({ length: 2400 }, (_, at) => atomic.set(`key-${at % 1200}`, `${at}`)));
    t.is(db.stats.retries, retries);
  }));

test('the burst of one client does not make the ids of another too old', (t) =>
  withClient({ hasUsualFuel: true }, async (db, cluster) => {
    const other = await clientOn(cluster, 'other');
    const burst = (client: typeof db, name: string) =>
      Array.from({ length: 2400 }, (_, at) => client.database(16).set(`${name}-${at % 1200}`, `${at}`));
    await db.database(16).set('first', 'value');
    await Promise.all(burst(db, 'a'));
    const { retries } = other.stats;
    await Promise.all(burst(other, 'b'));
    t.is(other.stats.retries, retries);
    await other.close();
  }));
