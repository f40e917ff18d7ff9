import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { run } from '../e2e/installed-package.js';
import { repository, temporaryDirectory } from '../e2e/memdb-process.js';

/** The latest commit that the changelog names. The release in the making has none yet. */
export function previousCommit(): string {
  const commit = /^Commit `([0-9a-f]+)`/m.exec(readFileSync(join(repository, 'CHANGELOG.md'), 'utf8'))?.[1];
  if (commit === undefined) throw new Error('CHANGELOG.md names no commit');
  return commit;
}

/** Builds a commit of this repository in a new directory; undefined if the history lacks it. */
export function buildCommit(t: ExecutionContext, commit: string): string | undefined {
  if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: repository }).status !== 0) return undefined;
  const checkout = temporaryDirectory(t);
  run(t, checkout, 'git', 'clone', '--quiet', '--no-checkout', repository, '.');
  run(t, checkout, 'git', 'checkout', '--quiet', commit);
  // This builds it too.
  run(t, checkout, 'npm', 'ci', '--prefer-offline', '--no-audit', '--no-fund', '--include=dev');
  return checkout;
}
