import { createHash } from 'node:crypto';
import type { BackupStage } from '../../backup/backup-stage.js';
import { failureOf } from '../../client/support/client-stage.js';
import { all, staged } from '../../client/support/staged.js';
import { createApplication, isRefused, usedAt } from '../../provisioning/staged-applications.js';

const LIMIT = 256 * 1024;
/** Long names that share little, so that their index is large. */
const nameOf = (at: number): string => `k:${createHash('sha512').update(`${at}`).digest('hex').repeat(4)}`;
const metricOf = ({ cluster }: BackupStage, name: string) => cluster.ports('n1').telemetry.metric(name);

for (const store of ['leaderless store', 'Redis'])
  staged(
    `the index of an application's ${store} counts as its use, and gives way to its writes`,
    {},
    async (t, stage) => {
      const application = await createApplication(stage, 'shop', { memory: LIMIT, databases: 2 });
      const neighbour = await createApplication(stage, 'blog', { memory: LIMIT, databases: 2 });
      const db = store === 'Redis' ? application.atomic() : application;
      const range = () => all(db.range({ prefix: 'k:' }));
      let count = 0;
      while (count < 100) await db.set(nameOf(count++), 'v');
      await neighbour.set('k:1', 'v');
      await stage.pause(2000);
      const before = usedAt(stage, 'n1', 'shop');
      t.is((await range()).length, count);
      await stage.pause(2000);
      const indexBytes = metricOf(stage, 'range_index_bytes') as number;
      t.true(indexBytes > 50_000);
      t.is(usedAt(stage, 'n1', 'shop'), before + indexBytes);

      while (!(await isRefused(db.set(nameOf(count), 'v')))) count++;
      await stage.pause(2000);
      t.true(count * nameOf(0).length > 0.75 * LIMIT, `${count} keys`);
      t.is(metricOf(stage, 'range_index_bytes'), 0);
      t.regex(await failureOf(range()), /^memory-full not-applied.*index of the names that begin with "(shop:)?k:"/);
      t.deepEqual(await all(neighbour.range()), [{ key: 'k:1', value: 'v' }]);

      while (count > 50) await db.delete(nameOf(--count));
      await stage.pause(70_000);
      t.is((await range()).length, count);
    },
  );

staged(
  'an index makes no node full, and is refused where it does not fit',
  { memoryBytesMax: 2 ** 21 },
  async (t, stage) => {
    const { db } = stage;
    let count = 0;
    await all(db.range());
    while (!(await isRefused(db.set(nameOf(count), 'v')))) count++;
    await stage.pause(1000);
    t.true(count * nameOf(0).length > 0.7 * 2 ** 21, `${count} keys`);
    t.deepEqual([metricOf(stage, 'range_index_bytes'), metricOf(stage, 'range_indexes_dropped_total')], [0, 1]);
    t.regex(await failureOf(all(db.range())), /^memory-full not-applied.*index of all names.*on node 1/);
  },
);

staged(
  'an index that has grown pushes no keys out of a cache',
  { memoryBytesMax: 2 ** 21, eviction: 'allkeys-lru' },
  async (t, stage) => {
    await all(stage.db.range());
    for (let count = 0; count < 3000; count++) await stage.db.set(nameOf(count), 'v');
    await stage.pause(1000);
    t.deepEqual([metricOf(stage, 'range_index_bytes'), metricOf(stage, 'range_indexes_dropped_total')], [0, 1]);
  },
);
