import { existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import test from 'ava';
import { repository } from '../../system/e2e/memdb-process.js';
import { selectTests, testsIn } from './select-tests.js';
import { processesOf } from './shared-processes.js';

const quick = (path: string): string[] => selectTests(repository, path, 'quick');

test('the runner selects a test file that is named by its source path or its compiled path', (t) => {
  const file = 'test/storage/store.test.ts';
  t.deepEqual([file, 'dist/test/storage/store.test.js', join(repository, file)].map(quick), Array(3).fill([file]));
});

test('given a source file, the runner selects the tests named after it, or else all of its module', (t) => {
  t.deepEqual(quick('src/redis/endpoint/reply-order.ts'), ['test/redis/reply-order.test.ts']);
  t.true(quick('clients/typescript/src/request/retry.ts').includes('test/client/retry.test.ts'));
  t.true(
    selectTests(repository, 'src/cli/commands/export.ts', 'long').includes(
      'test/system/e2e/export-import.long.test.ts',
    ),
  );
  t.deepEqual(quick('src/watch/watch-reads.ts'), quick('test/watch'));
});

test('the runner names the tests of a source file that it leaves out', (t) => {
  const notes: string[] = [];
  selectTests(repository, 'src/watch/watches.ts', 'quick', (note) => notes.push(note));
  t.regex(notes[0], /left out.*npm test -- .*test\/watch\/watches\.sim\.long\.test\.ts/);
});

test('given a folder, the runner selects each test file in exactly one of the three tiers', (t) => {
  const long = selectTests(repository, 'test/storage', 'long');
  const extended = selectTests(repository, 'test/storage', 'extended');
  t.deepEqual([...quick('src/storage'), ...long, ...extended].sort(), testsIn(repository, 'test/storage'));
  t.true(long.length > 0 && long.every((file) => file.endsWith('.long.test.ts')));
});

test('a path that selects no test is an error', (t) => {
  t.throws(() => quick('test/storage/stor'), { message: /there is no file or folder/ });
  t.throws(() => quick('LICENSE'), { message: /has no folder of tests/ });
});

test('adding a test file does not change which other files share a process', (t) => {
  const files = quick('test');
  const before = processesOf(files);
  const after = processesOf([join('test', 'storage', 'added.test.ts'), ...files]);
  after.get('storage')?.shift();
  t.deepEqual(Object.fromEntries(after), Object.fromEntries(before));
});

test('each test file is named after a source file of the module that it tests', (t) => {
  const outside = {
    protocol: 'protocol/src',
    ring: 'ring/src',
    client: 'clients/typescript/src',
    manager: 'clustermanager/src',
  };
  const inside = readdirSync(join(repository, 'src')).map((name) => [name, `src/${name}`]);
  for (const [subject, folder] of [...inside, ...Object.entries(outside)]) {
    if (subject.includes('.') || !existsSync(join(repository, 'test', subject))) continue;
    const paths = readdirSync(join(repository, folder), { recursive: true, encoding: 'utf8' });
    const sources = new Set(['dashboard', ...paths.map((path) => basename(path, '.ts'))]);
    const misnamed = testsIn(repository, `test/${subject}`).filter(
      (file) => !sources.has(basename(file).split('.')[0]),
    );
    t.deepEqual(misnamed, []);
  }
});
