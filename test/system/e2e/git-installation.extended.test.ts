import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { run, usePackage } from './installed-package.js';
import { repository, temporaryDirectory } from './memdb-process.js';

test('the last commit of this checkout installs from git into an empty directory, and runs there', async (t) => {
  if (spawnSync('git', ['rev-parse', '--verify', 'HEAD'], { cwd: repository }).status !== 0) {
    t.log('skipped: git is not installed, or this is no checkout');
    t.pass();
    return;
  }
  // npm clones it, installs its build dependencies, builds it, and packs it.
  t.timeout(20 * 60_000, 'MemDB is built');
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'package.json'), '{"type":"module"}');
  run(t, directory, 'npm', 'install', '--no-audit', '--no-fund', `git+${pathToFileURL(repository)}`);
  await usePackage(t, directory);
});
