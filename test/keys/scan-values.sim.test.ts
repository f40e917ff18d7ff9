import { byteText, type ScannedKey, ScannedKind, type ScanPlace } from '@memdb/protocol';
import { withRetries } from '../../src/migrate/target/attempt.js';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';

async function scanned({ db }: BackupStage): Promise<Record<string, ScannedKey>> {
  const keys: ScannedKey[] = [];
  let place: ScanPlace | undefined;
  do {
    const page = await db.admin.valuePage(place);
    keys.push(...page.keys);
    place = page.next;
  } while (place !== undefined);
  return Object.fromEntries(keys.map((one) => [byteText(one.key), one]));
}

const NAMES = Array.from({ length: 200 }, (_, at) => `k${at}`);

staged(
  'a scan brings all settled values with their expiries, also from six nodes',
  { nodes: 6, partitions: 16 },
  async (t, stage) => {
    const { db } = stage;
    const valueOfKey = (name: string): string => name.padEnd(name.endsWith('0') ? 30_000 : 10, '.');
    for (const name of NAMES) await db.set(name, valueOfKey(name), { consistency: 'all' });
    const expiresAt = new Date(Math.floor(stage.ports.clock.wallMs()) + 60_000);
    await db.set('brief', 'v', { expiresAt, consistency: 'all' });
    await db.cas('serial', undefined, '1');
    await db.cas('serial', '1', '2');
    await db.hash('hash').set('f', '1');
    await db.hash('hash').set('f', '2');
    await stage.pause(500);
    const found = await scanned(stage);
    t.deepEqual(
      [...NAMES, 'serial'].map((name) => byteText(found[name].value)),
      [...NAMES.map(valueOfKey), '2'],
    );
    t.deepEqual(
      [found.brief.expiresAtMs, found.k1.expiresAtMs, found.hash.kind],
      [expiresAt.getTime(), 0, ScannedKind.root],
    );
  },
);

staged('a scan brings no value on which its replicas differ', { nodes: 3 }, async (t, stage) => {
  const { db, cluster } = stage;
  await db.setMany(
    NAMES.map((name) => [name, 'old']),
    { consistency: 'all' },
  );
  cluster.crash('n3');
  await stage.pause(2000);
  await db.setMany(NAMES.map((name) => [name, 'new']));
  // Either node that is left may coordinate, and the one that has missed the writes has no time to catch up.
  cluster.crash('n1');
  cluster.start(['n3']);
  const kinds = new Set<number>();
  for (const { kind, value } of Object.values(await withRetries(() => scanned(stage)))) {
    kinds.add(kind);
    t.is(byteText(value), kind === ScannedKind.string ? 'new' : '');
  }
  t.true(kinds.has(ScannedKind.unread));
});
