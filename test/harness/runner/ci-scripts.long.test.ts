import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { repository, temporaryDirectory } from '../../system/e2e/memdb-process.js';

const LONG = ['a.sim', 'b', 'harness/c'].map((name) => `test/${name}.long.test.ts`);
const STAND_IN = '#!/bin/sh\necho "ran $*"\ncase "$*" in *$FAILING*) exit 1;; esac\n';

/** Runs a script of `.ci/` among programs that only print their words, and fail if those have `FAILING`. */
function runScript(t: ExecutionContext, [script, ...words]: string[], FAILING = 'nothing') {
  const directory = temporaryDirectory(t);
  cpSync(join(repository, '.ci'), join(directory, '.ci'), { recursive: true });
  const programs = ['node', 'npm', 'git', 'apt-get', 'micromamba', 'weed'].map((name) => `bin/${name}`);
  for (const file of [...programs, ...LONG, 'dist/main.js']) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), STAND_IN, { mode: 0o755 });
  }
  const env = { PATH: `${directory}/bin:${process.env.PATH}`, NODE_VERSIONS: ' ', FAILING };
  return spawnSync(join(directory, '.ci', script), words, { env, encoding: 'utf8' });
}

test('.ci/run runs each long test once, and fails with any of its steps', (t) => {
  const { status, stdout } = runScript(t, ['run']);
  t.is(status, 0, stdout);
  t.deepEqual([...(stdout.match(/\S+\.long\.test\.ts/g) ?? [])].sort(), LONG);
  for (const failing of [LONG[0], LONG[1], 'mutants', 'follow-safety'])
    t.is(runScript(t, ['run'], failing).status, 1, failing);
});

test('.ci/release runs the steps that are named, goes on after a failure, and then fails', (t) => {
  t.is(runScript(t, ['release', 'mutant']).status, 2);
  const alone = runScript(t, ['release', 'fresh-seeds']);
  t.deepEqual(alone.stdout.match(/^=== \D.*/gm), ['=== fresh-seeds', '=== all passed']);
  const { status, stdout } = runScript(t, ['release'], 'mutants');
  t.is(status, 1);
  t.regex(stdout, /--sample 40\n.*main\.js mark\n.*--seeds 500\n.*main\.js list\n.*=== failed: mutants\n/s);
});
