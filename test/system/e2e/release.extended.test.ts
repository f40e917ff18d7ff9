import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { run, usePackage } from './installed-package.js';
import { repository, temporaryDirectory } from './memdb-process.js';

test('the packages run in an empty directory, without install scripts and without a checkout', async (t) => {
  t.timeout(10 * 60_000, 'packages are made and installed');
  const packages = temporaryDirectory(t);
  for (const name of ['notes.txt', 'memdb-client-0.0.1.tgz']) writeFileSync(join(packages, name), '');
  run(t, repository, process.execPath, 'dist/scripts/release.js', packages);
  t.true(existsSync(join(packages, 'notes.txt')), 'a file that is no package stays');
  const files = readdirSync(packages).filter((name) => name.endsWith('.tgz'));
  t.is(files.length, 2, 'the package of an earlier version is gone');
  t.is(readdirSync(packages).filter((name) => name.endsWith('.cdx.json')).length, 1, 'the list of what is bundled');
  const paths = files.map((name) => join(packages, name));
  for (const path of paths) run(t, repository, 'node_modules/.bin/publint', 'run', path, '--strict');
  const [client] = paths.filter((path) => path.includes('memdb-client-'));
  run(t, repository, 'npm', 'run', 'attw', '--', client);

  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'package.json'), '{"type":"module"}');
  run(t, directory, 'npm', 'install', '--ignore-scripts', '--no-audit', '--no-fund', ...paths);
  await usePackage(t, directory);
});
