import type { MemDbError } from '@memdb/client';
import { staged } from '../client/support/staged.js';
import { createApplication, isRefused, operatorOf, usedAt } from '../provisioning/staged-applications.js';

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

staged(
  'a full application grants locks within an allowance, also while a node is dead',
  { nodes: 3 },
  async (t, stage) => {
    const db = await createApplication(stage, 'shop', { memory: '256KiB', databases: 1 });
    stage.cluster.crash('n3');
    for (let at = 0; at < 40; at++) await db.delete(`${at}`.padEnd(900, 'k'), PATIENT);
    await db.setMany(Array.from({ length: 10 }, (_, at) => [`large${at}`, VALUE] as const));
    while (!(await isRefused(db.set(`last${stage.world.nowMs}`, VALUE))));
    t.true(await isRefused(db.set('more', 'v')));
    const lockBriefly = async (name: string): Promise<void> => (await db.lock(name, PATIENT)).release();
    t.true(await db.claimPeriod('retention', 60_000));
    const nameOf = (job: string | number): string => `lock:${job}:`.padEnd(900, 'x');
    for (let run = 0; run < 70; run++) await lockBriefly(nameOf('retention'));
    const before = usedAt(stage, 'n1', 'shop');
    let refused = 0;
    for (let order = 0; order < 150; order++)
      refused += Number(await isRefused(db.tryLock(nameOf(order)).then((lock) => lock?.release())));
    t.true(refused > 0 && refused < 60, `${refused}`);
    t.true(usedAt(stage, 'n1', 'shop') - before < 2 * 64 * 1024);
    await t.notThrowsAsync(lockBriefly(nameOf('retention')));
    t.true(await isRefused(db.claimPeriod(nameOf('new job'), 60_000)));
    // With the longer period its ticket grows.
    stage.world.jumpWallClock('operator', 600_000);
    t.true(await db.claimPeriod('retention', 600_000));
    stage.cluster.start(['n3']);
    await stage.pause(10_000);
    for (let at = 0; !(await isRefused(db.set(`again${at}`, VALUE))); at++);
    await t.notThrowsAsync(Promise.all(Array.from({ length: 30 }, (_, at) => lockBriefly(nameOf(`later:${at}`)))));
  },
);

staged('calls that find a key absent, and leave it so, take no room', { nodes: 3 }, async (t, stage) => {
  const db = await createApplication(stage, 'shop', { memory: '256KiB', databases: 1 });
  stage.cluster.crash('n3');
  await db.set('session:ada', 'ada', PATIENT);
  await stage.pause(3000);
  const before = usedAt(stage, 'n1', 'shop');
  for (let at = 0; at < 20; at++) {
    t.false((await db.change(`session:${at}`, { if: 'present', expiry: { ttlMs: 1000 } })).applied);
    t.false(await db.cas(`stock:${at}`, '1', '0'));
    t.is(await db.list(`jobs:${at}`).popFirst(), undefined);
  }
  t.is(usedAt(stage, 'n1', 'shop'), before);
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
