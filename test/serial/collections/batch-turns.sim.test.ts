import test from 'ava';
import { clientOn, withClient } from '../../client/support/client-stage.js';

const ROWS = Array.from({ length: 200 }, (_, at) => [`row:${at}`, 'v'.repeat(50)] as const);
const BATCHES = 30;
const STAGE = { hasUsualFuel: true, segmentBytes: 4 * 1024 * 1024, partitions: 1 };

for (const neighbours of [1, 8])
  test(`no write of ${neighbours} busy neighbouring spaces outlasts three of a tenant's batches, and the batches end`, (t) =>
    withClient(STAGE, async (db, cluster) => {
      const importer = (await clientOn(cluster, 'other')).space('importer');
      const spaces = Array.from({ length: neighbours }, (_, at) => db.space(`neighbour:${at}`));
      await Promise.all([importer.setMany(ROWS), ...spaces.map((space) => space.set('row', 'v'))]);
      let [ended, most] = [0, 0];
      const batches = Array.from({ length: BATCHES }, () => importer.setMany(ROWS).then(() => ended++));
      const writers = spaces.map(async (space) => {
        while (ended < BATCHES) {
          const before = ended;
          await space.set('row', 'v');
          most = Math.max(most, ended - before);
        }
      });
      await Promise.all([...batches, ...writers]);
      t.true(most <= 2, `${most}`);
    }));
