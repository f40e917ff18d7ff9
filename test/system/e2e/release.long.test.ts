import { execFile } from 'node:child_process';
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { build } from 'esbuild';
import { freePorts } from './free-ports.js';
import { Program, repository, temporaryDirectory } from './memdb-process.js';

const run = promisify(execFile);

const PACK = `
(await import('./dist/scripts/release/client-package.js')).packClient(process.argv[1]);
(await import('./dist/scripts/release/server-package.js')).packServer(process.argv[1]);`;
const PROGRAM = `
import { connect } from '@memdb/client';
const db = await connect(process.argv[2], { connectTimeoutMs: 60_000, timeoutMs: 60_000 });
await db.set('greeting', 'hello');
await db.close();`;
const COMMON_JS = `
require('@memdb/server/testing').startCluster.name;
// A tracer of deployments copies only the files of the condition "require".
require('node:assert').match(require.resolve('@memdb/client'), /cjs.index.js$/);
require('@memdb/client').connect(process.argv[2], { connectTimeoutMs: 60_000 }).then((db) => db.close());`;

test('the packed server and client work outside the checkout, as CommonJS, in a bundle, and for the shop', async (t) => {
  const directory = temporaryDirectory(t);
  await run(process.execPath, ['--input-type=module', '--eval', PACK, directory], { cwd: repository });
  const packages = readdirSync(directory).map((name) => join(directory, name));
  cpSync(join(repository, 'examples/shop'), directory, { recursive: true });
  writeFileSync(join(directory, 'program.cjs'), COMMON_JS);
  writeFileSync(join(directory, 'program.js'), PROGRAM);
  const flags = ['--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund'];
  await run('npm', ['install', ...flags, ...packages], { cwd: directory });

  const memdb = (...words: string[]) =>
    new Program(t, join(directory, 'node_modules/.bin/memdb'), words, { directory });
  const port = await freePorts(t, 3);
  const dev = memdb('dev', '--nodes', '1', '--port', `${port}`, '--manager-port', `${port + 400}`);
  const [url] = await dev.printed(/memdb:\/\/[^']+/);
  await run(process.execPath, ['program.js', url], { cwd: directory });
  await run(process.execPath, ['program.cjs', url], { cwd: directory });
  await build({
    absWorkingDir: directory,
    entryPoints: ['program.js'],
    bundle: true,
    platform: 'node',
    format: 'esm',
    outfile: 'bundle.js',
  });
  await run(process.execPath, ['bundle.js', url], { cwd: directory });
  const script = await memdb('redis', '--timeout', '60s', 'EVAL', "return redis.call('GET', KEYS[1])", '1', 'greeting')
    .ended;
  t.regex(script.stdout.toString(), /hello/, script.stderr);
  t.regex(await (await fetch(`http://127.0.0.1:${port + 400}/`)).text(), /<title>MemDB<\/title>/);
  dev.signal('SIGINT');
  t.is((await dev.ended).code, 0);
  t.regex((await run('npm', ['test'], { cwd: directory })).stdout, /pass 4\n/);
});
