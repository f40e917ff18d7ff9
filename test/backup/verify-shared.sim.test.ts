import test from 'ava';
import { History } from '../../src/backup/history/history.js';
import { idOfObject, partsOf } from '../../src/backup/history/restore-point.js';
import { ObjectStoreError } from '../../src/ports/object-store.js';
import { BackupStage } from './backup-stage.js';

const atHour = (hour: number) => ({ nowMs: () => hour * 3_600_000 });

async function filled(): Promise<BackupStage> {
  const stage = new BackupStage();
  await stage.fill(0, 'k', 40, 'x'.repeat(20_000));
  return stage;
}

test('the backups of a day read each shared object once, and so do 24 in a row', async (t) => {
  for (const [runs, hours] of [
    [24, 1],
    [4, 6],
    [24, 0],
  ]) {
    const stage = await filled();
    await stage.backup(atHour(0));
    const shared = stage.bucket.names('data');
    const read: string[] = [];
    const target = stage.target(
      (request, name, isDone) => void (request === 'read' && isDone && idOfObject(name) === 1 && read.push(name)),
    );
    for (let run = 1; run <= runs; run++) await stage.backup({ target, ...atHour(run * hours) });
    t.deepEqual([read.sort(), stage.warnings], [shared.sort(), []]);
  }
});

test('a changed, cut or lost object is stored anew', async (t) => {
  const keep = { count: 1 };
  const stage = await filled();
  const { directory: target } = stage;
  let hour = 0;
  await stage.backup({ target, keep, ...atHour(hour) });
  for (const damage of [
    (bytes: Uint8Array) => bytes.with(70, ~bytes[70]),
    (bytes: Uint8Array) => bytes.slice(0, 9),
    () => undefined,
  ]) {
    const { object } = partsOf(await (await History.read(target)).choose(undefined))[0];
    const damaged = damage(stage.ports.disk.read(object));
    await stage.settle(damaged ? target.store.write(object, damaged) : target.store.remove(object));
    hour += 24;
    const { freshBytes, bytes } = await stage.backup({ target, keep, ...atHour(hour) });
    t.regex(stage.warnings.splice(0).join(), new RegExp(`^B/${object} .* stores that data anew`));
    t.true(freshBytes < bytes / 2);
    t.deepEqual(Object.values(await stage.keysById(target)), [40]);
  }
});

test('an object that cannot be read stops no backup', async (t) => {
  const stage = await filled();
  await stage.backup(atHour(0));
  const [bad] = stage.bucket.names('data');
  const target = stage.target(
    (request, name) => request === 'read' && name === bad && Promise.reject(new ObjectStoreError('archived')),
  );
  await stage.backup({ target, keep: { count: 1 }, ...atHour(24) });
  t.deepEqual(await stage.keysById(target), { 2: 40 });
});
