import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { buildSync } from 'esbuild';
import { temporaryDirectory } from '../../system/e2e/memdb-process.js';
import { markFolder, unenteredIn } from './entered-functions.js';

const PROGRAM = `import { isMainThread, Worker } from 'node:worker_threads';
interface Erased {
  readonly text: string;
}
export class Shop {
  get closed(): boolean { return true; }
  open = (text: string) => (): Erased => ({ text });
}
export function never(): number[] {
  return [1].map((one) => one);
}
function inThread(): void { process.exitCode = 7; }
function beforeDeath(code: number): void {
  console.log(new Shop().open('é😀')().text, code);
  process.kill(process.pid, 'SIGKILL');
}
if (isMainThread) new Worker(new URL(import.meta.url), { env: {}, execArgv: [] }).on('exit', beforeDeath);
else inThread();
`;

test('entered functions are recorded in a bundle, in its thread, and up to a kill', (t) => {
  const directory = temporaryDirectory(t);
  const [source, compiled, records, bundle] = ['shop.ts', 'dist', 'records', 'bundle.mjs'].map((name) =>
    join(directory, name),
  );
  writeFileSync(source, PROGRAM);
  buildSync({ entryPoints: [source], outdir: compiled, sourcemap: true, charset: 'utf8' });
  markFolder(compiled, records);
  t.throws(() => markFolder(compiled, records), { message: /is marked already/ });
  t.throws(() => unenteredIn(records), { message: /has not run/ });

  buildSync({
    entryPoints: [join(compiled, 'shop.js')],
    outfile: bundle,
    bundle: true,
    minify: true,
    platform: 'node',
    format: 'esm',
  });
  t.like(spawnSync(process.execPath, [bundle], { encoding: 'utf8' }), { stdout: 'é😀 7\n', signal: 'SIGKILL' });
  t.deepEqual(unenteredIn(records), [
    { file: source, line: 9, lines: 3, name: 'never' },
    { file: source, line: 6, lines: 1, name: 'closed' },
  ]);
});
