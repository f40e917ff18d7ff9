import { spawn } from 'node:child_process';
import { once } from 'node:events';
import test from 'ava';
import { isAlive } from './memdb-process.js';

const MODULE = new URL('memdb-process.js', import.meta.url).href;

test('a terminated test process kills the processes that its tests started', async (t) => {
  const code = `import { Program } from ${JSON.stringify(MODULE)};
    const endless = ['console.log("up"); setInterval(() => {}, 1e6)'];
    const program = new Program({ teardown() {} }, '--eval', endless, { directory: '/' });
    await program.printed(/up/);
    console.log(program.pid);`;
  const tests = spawn(process.execPath, ['--input-type=module', '--eval', code], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(() => tests.kill('SIGKILL'));
  const started = Number(String((await once(tests.stdout, 'data'))[0]));
  t.true(isAlive(started));
  tests.kill('SIGTERM');
  t.deepEqual(await once(tests, 'exit'), [143, null]);
  // Its new parent may not have reaped it yet.
  while (isAlive(started)) await new Promise((resolve) => setTimeout(resolve, 10));
});
