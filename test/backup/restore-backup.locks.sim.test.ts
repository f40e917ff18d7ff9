import { staged } from '../client/support/staged.js';
import { createApplication, operatorOf } from '../provisioning/staged-applications.js';

const LONG = { leaseMs: 100_000_000 };

staged('a restore that overwrites replaces a lock, and a merge does not', {}, async (t, stage) => {
  const { db } = stage;
  await db.set('report', 'saved');
  await stage.beginBackup();
  await db.delete('report');
  const lock = await db.lock('report', LONG);
  await stage.beginRestore({ existing: 'merge' });
  t.true(await lock.renew());
  t.like(await stage.beginRestore({ existing: 'overwrite' }), { written: 1, shortfalls: [] });
  t.is(await db.get('report'), 'saved');
});

staged('the removal of an application does not wait for the lease of its locks', {}, async (t, stage) => {
  const db = await createApplication(stage, 'shop', { memory: '1MiB', databases: 1 });
  await db.lock('report', LONG);
  await operatorOf(stage).remove('shop');
  await stage.pause(5000);
  t.false(await stage.db.contains('shop:report'));
});
