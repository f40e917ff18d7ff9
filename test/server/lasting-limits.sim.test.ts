import type { MemDbError } from '@memdb/client';
import { staged } from '../client/support/staged.js';

for (const [limit, options] of Object.entries({
  max_memory: { memoryBytesMax: 4 * 2 ** 20 },
  max_entries: { entriesMax: 50 },
}))
  staged(`a write at ${limit} fails at once, and works again after deletions`, options, async (t, { db, world }) => {
    const value = 'x'.repeat(8000);
    let keys = 0;
    while (
      await db.set(`k${keys}`, value).then(
        () => true,
        () => false,
      )
    )
      keys++;
    const beganMs = world.nowMs;
    for (const write of [
      () => db.set('more', value),
      () => db.cas('more', undefined, value),
      ...(limit === 'max_memory' ? [1, 2] : []).map((at) => () => db.hash(`cart${at}`).set('tea', value + value)),
    ]) {
      const error = (await t.throwsAsync(write)) as MemDbError;
      t.like(error, { code: 'memory-full', isLasting: true, retryable: true, outcome: 'not-applied' });
      t.notRegex(error.message, /tried|waiting/);
    }
    t.true(world.nowMs - beganMs < 50);
    await Promise.all(Array.from({ length: keys >> 1 }, (_, at) => db.delete(`k${at}`)));
    await db.set('more', value);
  });

staged('so does a write at the limit of an atomic database', {}, async (t, stage) => {
  await stage.adminClient().admin.change({ kind: 'set', name: 'database.16.max_memory', value: '1MiB' });
  await stage.pause(1000);
  const fill = async (): Promise<void> => {
    for (let at = 0; at < 200; at++) await stage.db.database(16).set(`k${at}`, 'x'.repeat(30_000));
  };
  t.like(await t.throwsAsync(fill), { code: 'memory-full', isLasting: true });
});
