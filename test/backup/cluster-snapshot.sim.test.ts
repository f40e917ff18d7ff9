import test from 'ava';
import { SNAPSHOTS_MAX } from '../../src/storage/snapshot-sessions.js';
import { BackupStage } from './backup-stage.js';

test('a backup beside too many others is told to wait, and takes the place of an interrupted one', async (t) => {
  const stage = new BackupStage();
  const other = await stage.restricted({ read: [''] });
  for (let count = 0; count < SNAPSHOTS_MAX; count++) await stage.settle(other.openSnapshot(1));
  await t.throwsAsync(stage.backup({ timeoutMs: 1000 }), { message: /as many backups.* try again later$/ });
  await stage.settle(other.close());
  t.deepEqual((await stage.backup({ timeoutMs: 1000 })).missing, []);
});

test('salvage is advised only if most nodes cannot be reached', async (t) => {
  const stage = new BackupStage(1, { nodes: 3 });
  const client = await stage.restricted({ read: ['a'] });
  t.notRegex((await t.throwsAsync(stage.backup({ client }))).message, /salvage/);
  for (const name of ['n2', 'n3']) stage.cluster.crash(name);
  await t.throwsAsync(stage.backup(), { message: /node 2 .* node 3 .* memdb promote .* memdb salvage/ });
});

test('a long timeout neither loses the snapshots beside a node that has just died, nor waits for one that is known to be', async (t) => {
  const stage = new BackupStage(1, { nodes: 3 });
  await stage.settle(stage.db.ready());
  stage.cluster.crash('n3', { machineDown: true });
  t.like((await stage.backup({ timeoutMs: 40_000 })).missing, [{ node: 3 }]);
  const beganMs = stage.world.nowMs;
  t.like((await stage.backup({ timeoutMs: 40_000 })).missing, [{ node: 3 }]);
  t.true(stage.world.nowMs - beganMs < 3000);
});
