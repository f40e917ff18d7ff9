import type { MemDbError } from '@memdb/client';
import test from 'ava';
import { withClient } from './support/client-stage.js';

const KEYS = Array.from({ length: 100 }, (_, at) => `key:${at}`);

test('deleteMany and deleteRange send their keys in one frame', (t) =>
  withClient({ nodes: 1 }, async (db, cluster) => {
    const labels = { operation: 'deleteMany', consistency: 'quorum' };
    await db.setMany(KEYS.map((key) => [key, 'v']));
    await db.deleteMany(KEYS.slice(0, 40));
    t.is(await db.deleteRange({ prefix: 'key:' }), 60);
    t.deepEqual(await Array.fromAsync(db.keys()), []);
    t.is(cluster.ports('n1').telemetry.metric('operations_total', labels), 2);
  }));

test('deleteMany deletes keys of any type, and a lock or a bad key fails alone', (t) =>
  withClient({ nodes: 4 }, async (db) => {
    for (const consistency of ['quorum', 'all', 'serial'] as const) {
      await Promise.all([db.set('plain', 'v'), db.cas('serial', undefined, 'v'), db.hash('hash').set('f', 'v')]);
      await using lock = await db.lock('lock');
      const keys = ['plain', 'lock', 'serial', '', 'hash', 'absent'];
      const error: MemDbError = await db.deleteMany(keys, { consistency }).catch((thrown) => thrown);
      t.deepEqual(
        error.results?.map((result) => result.error?.code),
        [undefined, 'wrong-type', undefined, 'key-empty', undefined, undefined],
      );
      t.deepEqual([await Array.fromAsync(db.keys()), await lock.renew()], [['lock'], true]);
    }
  }));
