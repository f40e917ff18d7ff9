import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { repository } from './memdb-process.js';

const kept = JSON.stringify(join(repository, 'bin/kept-program.js'));

/** A program that prints `word`, and what it takes to run it. */
function programIn(t: ExecutionContext): { file: string; write(word: string): void; run(then?: string): string } {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-kept-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const file = join(directory, 'program.cjs');
  return {
    file,
    write: (word) => writeFileSync(file, `(function(require, url) { console.log('${word}'); })`),
    run: (then = '') => {
      const code = `const { keep, run } = require(${kept}); const program = run(${JSON.stringify(file)}); ${then}`;
      const { stdout, stderr } = spawnSync(process.execPath, ['-e', code], { encoding: 'utf8' });
      return stdout + stderr;
    },
  };
}

const sayWhetherRefused = 'console.log(program.script.cachedDataRejected);';

test('the V8 code cache is used only for the exact source that it was compiled from', (t) => {
  const program = programIn(t);
  program.write('one');
  t.is(program.run(sayWhetherRefused), 'one\nundefined\n');
  t.is(program.run('keep(program);'), 'one\n');
  t.is(program.run(sayWhetherRefused), 'one\nfalse\n');
  // Same length as before, so V8 itself would not notice the difference.
  program.write('two');
  t.is(program.run(sayWhetherRefused), 'two\nundefined\n');
});

test('a corrupt V8 code cache is not used', (t) => {
  const program = programIn(t);
  program.write('one');
  program.run('keep(program);');
  const bytes = readFileSync(`${program.file}.kept`);
  bytes[bytes.length >> 1] ^= 1;
  writeFileSync(`${program.file}.kept`, bytes);
  t.is(program.run(sayWhetherRefused), 'one\nundefined\n');
});

test('the build produces a V8 code cache for the server, which V8 accepts', (t) => {
  const server = JSON.stringify(join(repository, 'dist/program/platform/server.cjs'));
  const code = `const program = require(${kept}).run(${server}); console.error(program.script.cachedDataRejected);`;
  const words = ['memdb', 'server', '--print-config'];
  const { stdout, stderr } = spawnSync(process.execPath, ['-e', code, ...words], { encoding: 'utf8' });
  t.is(stderr, 'false\n');
  t.regex(stdout, /^\[node\]/);
});
