import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import test from 'ava';

const simulator = join(import.meta.dirname, 'main.js');

test('the simulator prints its usage for --help and rejects an unknown option', (t) => {
  const run = (word: string) => spawnSync(process.execPath, [simulator, word], { encoding: 'utf8' });
  const help = run('--help');
  t.is(help.status, 0, help.stderr);
  t.regex(help.stdout, /^npm run sim -- \[options\]\n {2}--seed N/);
  t.is(run('--sed').status, 2);
});
