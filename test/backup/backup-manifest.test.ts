import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { noBackupError } from '../../src/backup/backup-manifest.js';
import { FileDisk } from '../../src/platform/disk/file-disk.js';

test('the error for a data directory given as a backup does not suggest backing up into it', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'memdb manifest-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const require = () => {
    throw noBackupError(new FileDisk(directory), directory);
  };
  t.throws(require, { message: /make one with `memdb backup --to '.*'`/ });
  writeFileSync(join(directory, 'identity.json'), '');
  t.throws(require, { message: /the data directory of a node, and no backup.*`memdb salvage --from '/ });
  writeFileSync(join(directory, '0000000000000001.seg'), '');
  t.throws(require, { message: /the log of a node.*memdb log verify .*0001\.seg'$/ });
});
