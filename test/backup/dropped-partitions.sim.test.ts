import test from 'ava';
import { BackupStage } from './backup-stage.js';

test('a restore ignores what a node had logged before it dropped a partition, and keeps what came later', async (t) => {
  const [from, to] = [new BackupStage(1, { partitions: 1 }), new BackupStage(2)];
  await from.settle(from.db.set('before', 'v'));
  // The node gives the partition away, and gets it back after the key was deleted and purged elsewhere.
  await from.settle(new Promise<void>((resolve) => from.cluster.node('n1').store?.dropPartition(0, resolve)));
  await from.settle(from.db.set('after', 'v'));
  await from.backup();
  await to.restore({ target: from.target() });
  t.deepEqual(await to.contents(0), { after: 'v' });
});
