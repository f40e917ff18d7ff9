import { spawnSync } from 'node:child_process';
import test from 'ava';

test('a hunt that catches nothing does not pass', (t) => {
  const hunt = (...words: string[]) =>
    spawnSync(process.execPath, ['dist/test/harness/mutants/main.js', ...words]).status;
  t.is(hunt('--sample', '0'), 2);
  t.is(hunt('--seeds', '0'), 2);
  t.is(hunt('--processes', '0'), 2);
  t.is(hunt('--minutes', '0'), 2);
});
