import type { Client } from '@memdb/client';
import test from 'ava';
import { BackupStage } from '../backup/backup-stage.js';

const CALLS: Record<string, (db: Client) => Promise<unknown>> = {
  set: (db) => db.set('set', 'v', { consistency: 'serial' }),
  add: (db) => db.counter('add').add(1n, { consistency: 'serial' }),
  'expiring add': (db) => db.counter('expiring', { ttlMs: 3_600_000 }).add(1n, { consistency: 'serial' }),
  tryAdd: (db) => db.counter('try', { ttlMs: 3_600_000 }).tryAdd(1n, { max: 1000n }),
  change: (db) => db.change('change', { then: { add: 1n } }),
  collection: (db) => db.hash('hash').set('field', 'v'),
  lock: async (db) => (await db.lock('lock')).release(),
  transaction: (db) => db.database(16).transaction(async (tx) => tx.set('k', `${(await tx.get('k')) !== 'true'}`)),
};

/** By how many bytes the median record of each call grows at a replica, from the first calls to those after forty more. */
async function growthOfCalls(stage: BackupStage, names: string[]): Promise<Record<string, number>> {
  const logged = () => stage.cluster.ports('n1').telemetry.metric('log_written_bytes_total') ?? Number.NaN;
  const growth: Record<string, number> = {};
  for (const name of names) {
    const bytes: number[] = [];
    for (let call = 0; call < 50; call++) {
      const before = logged();
      await CALLS[name](stage.db);
      await stage.pause(5);
      bytes.push(logged() - before);
    }
    const median = (from: number) => bytes.slice(from, from + 5).sort((a, b) => a - b)[2];
    growth[name] = median(5) > 0 ? median(45) - median(5) : Number.NaN;
  }
  return growth;
}

test('no serial call logs the ids that were answered', async (t) => {
  const stage = new BackupStage(1, { awaits: true, nodes: 3 });
  const growth = await stage.settle(growthOfCalls(stage, Object.keys(CALLS)));
  // Forty ids would take 1,120 bytes. The root of an atomic database also lists its journal.
  for (const [name, bytes] of Object.entries(growth)) t.true(bytes < 100, `${name} has grown by ${bytes} bytes`);
});
