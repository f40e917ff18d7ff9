import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { repository, temporaryDirectory } from '../../system/e2e/memdb-process.js';

const LONG = ['a.sim', 'b', 'harness/c', 'system/dashboard/d'].map((name) => `test/${name}.long.test.ts`);
const STAND_IN = '#!/bin/sh\necho "ran $*"\ncase "$*" in *$FAILING*) exit 1;; *$HANGING*) exec sleep 600;; esac\n';

/** Runs a script of `.ci/` among programs that only print their words, fail if those have `FAILING`, and hang if `HANGING`. */
function runScript(t: ExecutionContext, [script, ...words]: string[], FAILING = 'nothing', more = {}) {
  const directory = temporaryDirectory(t);
  cpSync(join(repository, '.ci'), join(directory, '.ci'), { recursive: true });
  const programs = ['node', 'npm', 'git', 'apt-get', 'micromamba', 'weed'].map((name) => `bin/${name}`);
  for (const file of [...programs, ...LONG, 'dist/main.js']) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), STAND_IN, { mode: 0o755 });
  }
  const env = {
    PATH: `${directory}/bin:${process.env.PATH}`,
    FAILING,
    HANGING: 'nothing',
    ...more,
  };
  return spawnSync(join(directory, '.ci', script), words, { env, encoding: 'utf8' });
}

test('.ci/run runs each long test once, and fails with any of its steps', (t) => {
  const { status, stdout } = runScript(t, ['run']);
  t.is(status, 0, stdout);
  t.deepEqual([...(stdout.match(/\S+\.long\.test\.ts/g) ?? [])].sort(), LONG);
  for (const failing of [LONG[0], LONG[1], LONG[3], 'mutants', 'follow-safety'])
    t.is(runScript(t, ['run'], failing).status, 1, failing);
});

test('.ci/release runs the steps that are named, goes on after a failure, and then fails', (t) => {
  t.is(runScript(t, ['release', 'mutant']).status, 2);
  const alone = runScript(t, ['release', 'fresh-seeds']);
  t.deepEqual(alone.stdout.match(/^=== \D.*/gm), ['=== fresh-seeds', '=== all passed']);
  const { status, stdout } = runScript(t, ['release'], 'mutants');
  t.is(status, 1);
  t.regex(stdout, /--sample 25\n.*main\.js mark\n.*--seeds 100\n.*main\.js list\n.*=== failed: mutants\n/s);
});

test('.ci/release ends a step at its time limit, and fails by its name', (t) => {
  const { status, stdout } = runScript(t, ['release', 'fresh-seeds'], 'nothing', {
    HANGING: '--seeds',
    MINUTES: '0.01',
  });
  t.is(status, 1);
  t.regex(stdout, /=== fresh-seeds has not ended within 0.01 minutes\n.*=== failed: fresh-seeds\n/s);
});
