import { createHash } from 'node:crypto';
import type { NodeFindings } from '@memdb/protocol';
import { nodeStatus } from '../../../src/node/status.js';
import type { BackupStage } from '../../backup/backup-stage.js';
import { failureOf } from '../../client/support/client-stage.js';
import { staged } from '../../client/support/staged.js';
import { createApplication, isRefused, usedAt } from '../../provisioning/staged-applications.js';

const LIMIT = 256 * 1024;
/** Long names that share little, so that their index is large. */
const nameOf = (at: number): string => `k:${createHash('sha512').update(`${at}`).digest('hex').repeat(4)}`;
const metricOf = ({ cluster }: BackupStage, name: string) => cluster.ports('n1').telemetry.metric(name);
const warningsOf = ({ cluster }: BackupStage): string =>
  (nodeStatus(cluster.node('n1')) as unknown as { findings: NodeFindings }).findings.warnings.join('\n');

for (const store of ['leaderless store', 'Redis'])
  staged(
    `the index of an application's ${store} is no part of its use, and stays when it is full`,
    {},
    async (t, stage) => {
      const application = await createApplication(stage, 'shop', { memory: LIMIT, databases: 2 });
      const db = store === 'Redis' ? application.atomic() : application;
      const range = () => Array.fromAsync(db.range({ prefix: 'k:' }));
      let count = 0;
      while (count < 100) await db.set(nameOf(count++), 'v');
      await stage.pause(2000);
      const before = usedAt(stage, 'n1', 'shop');
      t.is((await range()).length, count);
      await stage.pause(2000);
      t.true((metricOf(stage, 'range_index_bytes') as number) > 50_000);
      t.is(usedAt(stage, 'n1', 'shop'), before);

      while (!(await isRefused(db.set(nameOf(count), 'v')))) count++;
      await stage.pause(2000);
      t.true(count * nameOf(0).length > 0.75 * LIMIT, `${count} keys`);
      t.is((await range()).length, count);
      t.deepEqual([metricOf(stage, 'range_indexes_dropped_total'), metricOf(stage, 'range_index_state')], [0, 0]);
    },
  );

staged(
  'an index makes no node full, and the status warns before it gives way',
  { memoryBytesMax: 2 ** 21 },
  async (t, stage) => {
    const { db } = stage;
    let count = 0;
    await Array.fromAsync(db.range());
    while (metricOf(stage, 'range_index_state') === 0) await db.set(nameOf(count++), 'v');
    t.regex(warningsOf(stage), /the indexes of ranges \(.*\) give way after .* more in storage.max_memory/);
    const warnedAt = count;
    while (count < 1.05 * warnedAt) await db.set(nameOf(count++), 'v');
    t.is((await Array.fromAsync(db.range())).length, count);

    while (!(await isRefused(db.set(nameOf(count), 'v')))) count++;
    await stage.pause(1000);
    t.true(count * nameOf(0).length > 0.7 * 2 ** 21, `${count} keys`);
    t.deepEqual([metricOf(stage, 'range_index_bytes'), metricOf(stage, 'range_indexes_dropped_total')], [0, 1]);
    t.regex(await failureOf(Array.fromAsync(db.range())), /^memory-full not-applied.*index of all names.*on node 1/);
    t.is(metricOf(stage, 'range_index_state'), 2);
    t.regex(warningsOf(stage), /ranges fail, since their index has no room/);
  },
);

staged(
  'the status warns early if an index will have no room when its application is full',
  { memoryBytesMax: 2 ** 21 },
  async (t, stage) => {
    const db = await createApplication(stage, 'shop', { memory: 2 ** 20, databases: 1 });
    for (let count = 0; count < 300; count++) await db.set(nameOf(count), 'v');
    await stage.pause(2000);
    t.is(warningsOf(stage), '');
    const admin = stage.adminClient();
    const spareBytes = async () => ((await admin.admin.status()).applications as { spareBytes: number }).spareBytes;
    t.true((await spareBytes()) > 2 ** 18);
    await Array.fromAsync(db.range());
    await stage.pause(2000);
    t.regex(warningsOf(stage), /the indexes of ranges .* before their applications are full/);
    t.is(await spareBytes(), 0);
  },
);

staged(
  'an index that has grown pushes no keys out of a cache',
  { memoryBytesMax: 2 ** 21, eviction: 'allkeys-lru' },
  async (t, stage) => {
    await Array.fromAsync(stage.db.range());
    for (let count = 0; count < 3000; count++) await stage.db.set(nameOf(count), 'v');
    await stage.pause(1000);
    t.deepEqual([metricOf(stage, 'range_index_bytes'), metricOf(stage, 'range_indexes_dropped_total')], [0, 1]);
  },
);
