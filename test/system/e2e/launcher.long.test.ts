import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { repository } from './memdb-process.js';

function directoryOf(t: ExecutionContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-launcher-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Runs `program` with a fake `node` on the PATH, which prints how it was called. */
function callOf(t: ExecutionContext, program: string, environment: Readonly<Record<string, string>>): string[] {
  const directory = directoryOf(t);
  writeFileSync(join(directory, 'node'), '#!/bin/sh\nprintf "%s\\n" "$GLIBC_TUNABLES" "$@"\n');
  chmodSync(join(directory, 'node'), 0o755);
  const path = `${directory}:${process.env.PATH}`;
  const { stdout, stderr } = spawnSync(program, ['get', 'a key', '--json'], {
    encoding: 'utf8',
    env: { PATH: path, ...environment },
  });
  t.is(stderr, '');
  return stdout.split('\n').slice(0, -1);
}

test('the launcher enables huge pages unless GLIBC_TUNABLES is set, and passes its arguments on', (t) => {
  const program = join(repository, 'bin/memdb.js');
  t.deepEqual(callOf(t, program, {}), [
    'glibc.malloc.hugetlb=1:glibc.malloc.mmap_threshold=262144',
    program,
    'get',
    'a key',
    '--json',
  ]);
  t.is(callOf(t, program, { GLIBC_TUNABLES: 'glibc.malloc.check=1' })[0], 'glibc.malloc.check=1');
  t.is(callOf(t, program, { GLIBC_TUNABLES: '' })[0], '');
});

test('the launcher runs through a symlink, and when started with node', (t) => {
  const directory = directoryOf(t);
  const link = join(directory, 'memdb');
  symlinkSync(join(repository, 'bin/memdb.js'), link);
  const node = `${dirname(process.execPath)}:${process.env.PATH}`;
  const linked = spawnSync(link, ['--version'], { encoding: 'utf8', env: { PATH: node } });
  const direct = spawnSync(process.execPath, [link, '--version'], { encoding: 'utf8' });
  t.regex(linked.stdout, /^\d+\.\d+\.\d+\n$/);
  t.is(direct.stdout, linked.stdout);
});

test('the launcher refuses a Node.js below the version that package.json requires', (t) => {
  const least = Number(JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')).engines.node.slice(2));
  const runAs = (major: number) => {
    const disguise = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '${major}.0.0' })`;
    const words = ['--import', disguise, join(repository, 'bin/memdb.js'), '--version'];
    return spawnSync(process.execPath, words, { encoding: 'utf8' });
  };
  const { status, stderr } = runAs(least - 1);
  t.deepEqual([status, runAs(least).status], [1, 0]);
  t.true(stderr.startsWith(`memdb: needs Node.js ${least} or later`), stderr);
});

test('the launcher runs the bundle, or the compiled sources if those are newer', (t) => {
  const directory = directoryOf(t);
  const write = (path: string, text: string, second: number): void => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
    utimesSync(join(directory, path), second, second);
  };
  const run = (): string => {
    const { stdout, stderr } = spawnSync(process.execPath, [join(directory, 'bin/memdb.js')], { encoding: 'utf8' });
    return stdout + stderr;
  };
  write('package.json', '{"type":"module"}', 1);
  cpSync(join(repository, 'bin'), join(directory, 'bin'), { recursive: true });
  t.regex(run(), /not built yet/);
  write('dist/src/main.js', 'console.log("compiled")', 2);
  write('dist/src/.tsbuildinfo', '', 2);
  t.is(run(), 'compiled\n');
  write('dist/program/main.js', 'console.log("bundled")', 3);
  t.is(run(), 'bundled\n');
  const cache = join(directory, 'dist/code-cache');
  t.true(readdirSync(cache, { recursive: true, withFileTypes: true }).some((entry) => entry.isFile()));
  // Not even root can make a folder there then.
  rmSync(cache, { recursive: true });
  write('dist/code-cache', '', 3);
  t.is(run(), 'bundled\n');
  write('protocol/dist/.tsbuildinfo', '', 4);
  t.is(run(), 'compiled\n');
});
