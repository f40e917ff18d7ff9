import type { MemDbError } from '@memdb/client';
import { staged } from '../client/support/staged.js';
import { createApplication, isRefused, operatorOf } from '../provisioning/staged-applications.js';

const VALUE = 'x'.repeat(20_000);
const PATIENT = { timeoutMs: 10_000 };

for (const [nodes, longestMs] of [
  [3, 50],
  [6, 1500],
])
  staged(
    `a full application refuses every type at once on ${nodes} nodes`,
    { nodes, partitions: 16 },
    async (t, stage) => {
      const db = await createApplication(stage, 'shop', { memory: '256KiB', databases: 1 });
      await db.hash('other').set('field', 'value');
      let keys = 0;
      while (!(await isRefused(db.set(`k${keys}`, VALUE)))) {
        keys++;
        await stage.pause(150);
      }
      // The tombstone of a neighbour frees nothing of this application.
      await stage.db.delete('neighbour');
      for (const write of [
        () => db.hash('cart').set('tea', VALUE, PATIENT),
        () => db.list('jobs').pushLast([VALUE], PATIENT),
        () => db.set('more', VALUE, PATIENT),
        () => db.cas('more', undefined, VALUE, PATIENT),
        () => db.counter('visits').add(1n, PATIENT),
        () => db.atomic().set('more', VALUE, PATIENT),
      ]) {
        const beganMs = stage.world.nowMs;
        t.like((await t.throwsAsync(write)) as MemDbError, { code: 'memory-full', isLasting: true }, `${write}`);
        t.true(stage.world.nowMs - beganMs < longestMs, `${write} took ${stage.world.nowMs - beganMs} ms`);
      }
      await Promise.all([0, 1, 2].map((at) => db.delete(`k${at}`, { consistency: 'all' })));
      await db.set('more', VALUE);
    },
  );

staged('a write to a full application is repeated while purges will make room', {}, async (t, stage) => {
  const db = await createApplication(stage, 'shop', { memory: '64KiB', databases: 1 });
  await db.set('kept', 'x'.repeat(30_000));
  await Promise.all(Array.from({ length: 8 }, (_, at) => db.delete(`${at}`.padEnd(900, 'k'))));
  await db.set('last', 'x'.repeat(30_000));
  await t.notThrowsAsync(db.set('more', 'v', PATIENT));
});

staged('an operator learns how much more fits', { nodes: 3, memoryBytesMax: 30 * 2 ** 20 }, async (t, stage) => {
  const operator = operatorOf(stage);
  const roomAfter = async (name: string, memory: string): Promise<number[]> => {
    const { room } = await operator.create(name, { memory, databases: 1 });
    return [room?.limitBytes ?? -1, room?.plainBytes ?? -1].map((bytes) => Math.round(bytes / 2 ** 20));
  };
  t.deepEqual(await roomAfter('a', '5MiB'), [15, 18]);
  for (let at = 0; at < 310; at++) await stage.db.set(`plain${at}`, VALUE, { consistency: 'all' });
  t.deepEqual(await roomAfter('b', '5MiB'), [5, 6]);
  t.deepEqual(await roomAfter('c', '6MiB'), [0, 0]);
});
