import { spawnSync } from 'node:child_process';
import test from 'ava';
import { repository, temporaryDirectory } from '../e2e/memdb-process.js';
import { previousCommit } from './previous-release.js';

test('without the history, the test of the upgrade says why it does not run', (t) => {
  const words = ['node_modules/ava/entrypoints/cli.js', 'dist/test/system/released/upgrade.extended.test.js'];
  const env = { PATH: process.env.PATH, GIT_DIR: temporaryDirectory(t) };
  const { status, stdout } = spawnSync(process.execPath, words, { cwd: repository, env, encoding: 'utf8' });
  t.is(status, 0, stdout);
  t.regex(stdout, new RegExp(`skipped: .* lacks commit ${previousCommit()}`));
});
