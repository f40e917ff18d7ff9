import test from 'ava';
import { History } from '../../src/backup/history/history.js';
import { keyLosses } from '../../src/backup/history/key-losses.js';
import { prune } from '../../src/backup/history/prune.js';
import { BackupStage } from './backup-stage.js';

const DAY_MS = 86_400_000;

test('after a long pause or a wrong clock, the earlier restore points go one by one', async (t) => {
  const removedOn = async (...days: number[]): Promise<string[]> => {
    const stage = new BackupStage();
    const removed: string[] = [];
    for (const day of days)
      removed.push(
        `${(await stage.backup({ keep: { ageMs: 7 * DAY_MS }, nowMs: () => day * DAY_MS })).pruned?.removed}`,
      );
    return removed;
  };
  t.deepEqual(await removedOn(0, 2, 4, 6, 8), ['', '', '', '', '1']);
  t.deepEqual(await removedOn(0, 2, 4, 50, 51, 52, 54), ['', '', '', '1', '', '2', '3']);
  t.deepEqual(await removedOn(0, 2, 999, 3, 5, 8), ['', '', '', '', '', '1']);
  t.deepEqual(await removedOn(100, 102, 0, 103, 104, 107), ['', '', '', '', '', '3']);
});

for (const keep of [undefined, { count: 1 }]) {
  test(`${keep ? 'with' : 'without'} --keep, a restore point outlives the warning that a small database has lost its keys`, async (t) => {
    const stage = new BackupStage();
    const { directory: target, warnings } = stage;
    await stage.fill(0, 'k', 100);
    await stage.fill(18, 'k', 3);
    await stage.backup({ target, keep });
    for (const key of ['k0', 'k1']) await stage.run(18, 'del', key);
    await stage.backup({ target, keep });
    t.regex(warnings.splice(0)[0], /^in database 18 this backup has 1 keys, and the one before had 3.* --at 1$/);
    await stage.settle(prune(target, { count: 1 }, 0));
    t.deepEqual(await stage.keysById(target), { 1: 103, 2: 101 });
    await stage.backup({ target, keep: { count: 1 } });
    t.regex(warnings.join(), /^restore point 1 is pruned now/);
    t.deepEqual((await History.read(target)).ids, [3]);
  });
}

test('a gradual loss of keys counts, and a later one does not hide it', (t) => {
  const lastOf = (...counts: number[]) =>
    keyLosses(counts.map((count, id) => ({ id, keys: { 3: count } }))).map(({ keys }) => keys);
  t.deepEqual([lastOf(100, 60, 36), lastOf(900, 1000, 5, 2), lastOf(100, 0, 50)], [[100], [5, 1000], []]);
});
