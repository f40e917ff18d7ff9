import { closeSync, linkSync, mkdirSync, openSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { runMemDb } from '../e2e/memdb-process.js';
import { can, run } from './machine.js';
import { RealCluster } from './real-cluster.js';
import { MemoryDisk } from './test-disk.js';

test.serial('backup and restore work on a file system without hard links', async (t) => {
  if (!can(t, 'tmpfs', 'loop', 'exfat')) return;
  const memory = new MemoryDisk(t, 64);
  const image = join(memory.directory, 'image');
  const stick = join(memory.directory, 'stick');
  closeSync(openSync(image, 'w'));
  truncateSync(image, 48 * 2 ** 20);
  run('mkfs.exfat', image);
  mkdirSync(stick);
  const device = run('losetup', '--find', '--show', image).trim();
  run('mount.exfat-fuse', device, stick);
  // The device is in use, so it is detached only at unmount.
  run('losetup', '--detach', device);
  t.teardown(() => run('umount', '--lazy', stick));
  writeFileSync(join(stick, 'file'), '');
  t.throws(() => linkSync(join(stick, 'file'), join(stick, 'link')), { code: 'EPERM' });

  const cluster = await RealCluster.start(t, { nodes: 1 });
  const client = await cluster.connect({ timeoutMs: 60_000 });
  await client.set('key', 'value');
  const at = { directory: stick, environment: { MEMDB_URL: cluster.url('admin') } };
  for (const says of [/1 segments/, /new since the backup before/]) {
    const made = await runMemDb(t, ['backup', '--to', 'backup'], at);
    t.is(made.code, 0, made.stderr);
    t.regex(made.stdout.toString(), says);
  }
  const found = await runMemDb(t, ['restore', '--from', 'backup', '--dry-run'], at);
  t.regex(found.stdout.toString(), /1 key would be restored/, found.stderr);
});
