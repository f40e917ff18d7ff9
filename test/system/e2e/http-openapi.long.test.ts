import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { startHttp } from './http-cluster.js';
import { repository } from './memdb-process.js';

const run = promisify(execFile);

const PROGRAM = `import createClient from 'openapi-fetch';
import type { paths } from './api.js';

const [url, token] = process.argv.slice(2);
const client = createClient<paths>({ baseUrl: url ?? '', headers: { Authorization: \`Bearer \${token}\` } });
const key = { path: { key: 'greeting' } };
const stored = await client.PUT('/v1/kv/{key}', { params: { ...key, query: { ttl: '1h' } }, body: 'hello', bodySerializer: String });
if (stored.error !== undefined) throw new Error(stored.error.detail);
const { data } = await client.GET('/v1/kv/{key}', { params: key, parseAs: 'text' });
const batch = await client.POST('/v1/batch', { body: { operations: [{ do: 'get', key: 'greeting' }] } });
const missing = await client.GET('/v1/kv/{key}', { params: { path: { key: 'nothing' } } });
console.log(JSON.stringify([data, batch.data?.results[0]?.value, missing.error?.code]));
`;

test('a client that openapi-typescript generates compiles, and works', async (t) => {
  const { url, token } = await startHttp(t);
  const directory = mkdtempSync(join(repository, 'dist/test/openapi-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const manager = createRequire(join(repository, 'clustermanager/package.json'));
  const generator = join(dirname(manager.resolve('openapi-typescript/package.json')), 'bin/cli.js');
  await run(process.execPath, [generator, `${url}/openapi.json`, '-o', join(directory, 'api.d.ts')]);
  writeFileSync(join(directory, 'program.ts'), PROGRAM);
  const options = [
    '--ignoreConfig',
    '--strict',
    '--module',
    'nodenext',
    '--target',
    'es2023',
    '--types',
    'node',
    '--skipLibCheck',
  ];
  const compiled = await run('npx', ['tsc', ...options, 'program.ts'], { cwd: directory }).catch((error) => error);
  t.is(compiled.stdout, '');
  const { stdout } = await run(process.execPath, [join(directory, 'program.js'), url, token]);
  t.deepEqual(JSON.parse(stdout), ['hello', 'hello', 'no-such-key']);
});
