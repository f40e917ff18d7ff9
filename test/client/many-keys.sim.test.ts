import type { MemDbError } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import test from 'ava';
import { cutOff, pass, proposerOf, withClient } from './support/client-stage.js';

const errorOf = (batch: Promise<unknown>) => batch.catch((error) => error) as Promise<MemDbError>;

test('a batch rejects with the first error and all results, and is unknown if any key may be written', (t) =>
  withClient({}, async (client, cluster) => {
    const databases = [client, client.database(3), client.database(16), client.space('tenant')];
    for (const db of databases) {
      await db.hash('hash').set('f', 'v');
      const partial = await errorOf(db.setMany(['a', '', 'b'].map((key) => [key, '1'])));
      t.like(partial, { code: 'key-empty', outcome: 'unknown', call: 'setMany' });
      t.regex(partial.message, /^1 of 3 keys failed .* index 1/);
      t.deepEqual(
        partial.results?.map(({ key, error }) => error?.code ?? key),
        ['a', 'key-empty', 'b'],
      );
      t.like(await errorOf(db.setMany([['', 'v']])), { code: 'key-empty', outcome: 'not-applied' });
      for (const read of [
        db.getMany(['a', 'hash']),
        db.getManyBytes(['a', 'hash']),
        db.json().getMany(['a', 'hash']),
      ].map(errorOf)) {
        t.like(await read, { code: 'wrong-type', outcome: 'not-applied' });
        t.truthy((await read).results?.[0].value);
        t.false(Object.keys(await read).includes('results'));
      }
      t.like(await errorOf(db.deleteMany(['a', ''])), { code: 'key-empty', outcome: 'unknown' });
    }
    cutOff(cluster, 'client');
    for (const db of databases)
      for (const batch of [db.getMany(['b']), db.deleteMany(['b']), db.setMany([['b', '2']])].map(errorOf))
        t.truthy((await batch).results?.[0].error);
  }));

test('a serial setMany and the adds of a serial handle outlast their node, and count once', (t) =>
  withClient({}, async (db, cluster) => {
    const sales = db.counter('sales', { consistency: 'serial' });
    t.is(await sales.add(1n), 1n);
    t.is(await sales.add(1n, { consistency: 'one' }), undefined);
    const proposer = await proposerOf(db, cluster, 'k');
    const entries = ['k', 'l', 'm', ''].map((key) => [key, 'v'] as const);
    const results = resultsOf(db.setMany(entries, { consistency: 'serial' }));
    const sums = Promise.all([sales.add(5n), sales.subtract(2n)]);
    await pass(cluster, 0.3);
    cluster.crash(proposer);
    t.deepEqual(
      (await results).map(({ key, error }) => `${key} ${error?.code}`),
      ['k undefined', 'l undefined', 'm undefined', ' key-empty'],
    );
    await sums;
    t.is(await sales.get(), 5n);
  }));
