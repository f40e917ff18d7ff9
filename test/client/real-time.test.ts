import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';
import { startServers, urlOf } from '../harness/support/fake-servers.js';

/** It has the globals of jsdom in Jest, and fakes its timers after it has loaded the client. */
const PROGRAM = `
const [timers, vm] = [require('node:timers'), require('node:vm')];
const never = Object.assign(() => {}, { clock: {} });
const realNextTick = process.nextTick;
for (const name of ['TextEncoder', 'TextDecoder', 'setImmediate']) delete globalThis[name];
globalThis.Uint8Array = vm.runInNewContext('Uint8Array');
import('@memdb/client').then(async ({ connect }) => {
  const expiresAt = new Date(Date.now() + 60_000);
  globalThis.setTimeout = timers.setTimeout = globalThis.queueMicrotask = never;
  globalThis.Date = class {};
  // Node's own modules keep the real one in Jest.
  process.nextTick = (...args) => (/typescript.dist/.test(new Error().stack.split('\\n')[2]) ? never() : realNextTick(...args));
  const db = await connect(process.argv[1], { timeoutMs: 60_000, connectTimeoutMs: 60_000 });
  await db.set(Buffer.from('a'), Buffer.from('1'), { expiresAt });
  const refused = await connect(process.argv[1].replace(/@.*/, '@127.0.0.1:1'), { connectTimeoutMs: 20 }).catch((error) => error.code);
  console.log(await db.get('a'), refused);
  await db.close();
});`;

test('the client works with fake timers, and without the globals that jsdom lacks', async (t) => {
  const url = urlOf(await startServers(t, 1));
  const { stdout } = await promisify(execFile)(process.execPath, ['--eval', PROGRAM, url]);
  t.is(stdout, '1 unavailable\n');
});
