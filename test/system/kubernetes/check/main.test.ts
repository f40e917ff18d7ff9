import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { temporaryDirectory } from '../../e2e/memdb-process.js';

test('the check runs only in a context that is named, and removes only its own namespace when a step fails', (t) => {
  const folder = temporaryDirectory(t);
  const calls = join(folder, 'calls');
  writeFileSync(calls, '');
  for (const [program, code] of Object.entries({ kubectl: 0, helm: 1 }))
    writeFileSync(join(folder, program), `#!/bin/sh\necho "$@" >> '${calls}'\nexit ${code}\n`, { mode: 0o755 });
  const main = join(import.meta.dirname, 'main.js');
  const check = (...words: string[]): number | null =>
    spawnSync(process.execPath, [main, '--image=memdb:1', ...words], { env: { PATH: folder } }).status;
  t.deepEqual([check(), check('--context='), readFileSync(calls, 'utf8')], [2, 2, '']);

  t.is(check('--context=trial'), 1);
  const lines = readFileSync(calls, 'utf8').trim().split('\n');
  for (const line of lines) t.regex(line, /^--(kube-)?context=trial --namespace=memdb-check-\w{8} /);
  t.regex(`${lines.at(-1)}`, /--namespace=(\S+) delete namespace \1 /);
});
