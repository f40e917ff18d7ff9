import test from 'ava';
import { metricSum } from '../harness/simulator/world/sim-anti-entropy.js';
import { withClient } from './support/client-stage.js';

test('writes and reads that alternate on different keys of an atomic database or a space share rounds', (t) =>
  withClient({ hasUsualFuel: true }, async (db, cluster) => {
    for (const keys of [db.atomic(), db.space('tenant')]) {
      await keys.set('read', 'v');
      const before = metricSum(cluster, 'serial_rounds_total');
      const pairs = Array.from({ length: 500 }, (_, at) => [
        keys.set(`written:${at % 100}`, `${at}`),
        keys.get('read'),
      ]);
      t.deepEqual(new Set(await Promise.all(pairs.flat())), new Set([undefined, 'v']));
      const rounds = metricSum(cluster, 'serial_rounds_total') - before;
      t.true(rounds < 25, `${rounds} rounds`);
      t.is(await keys.get('written:99'), '499');
    }
  }));

test('a program may change the bytes of a command once the call has returned', (t) =>
  withClient({}, async (db) => {
    const bytes = Buffer.from('first');
    const writes = [db.hash(bytes).set(bytes, bytes), db.space(bytes.subarray(1)).set(bytes, bytes)];
    bytes.fill('x');
    await Promise.all(writes);
    t.deepEqual([await db.hash('first').get('first'), await db.space('irst').get('first')], ['first', 'first']);
  }));

test('a set succeeds although the next, which has fewer characters but more bytes, is too large', (t) =>
  withClient({}, async (db) => {
    const fits = 'x'.repeat(200_000);
    t.like(await Promise.allSettled([db.set('key', fits), db.set('key', '中'.repeat(100_000))]), [
      { status: 'fulfilled' },
      { reason: { code: 'value-too-large' } },
    ]);
    t.true((await db.get('key')) === fits);
  }));
