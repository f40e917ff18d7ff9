/** `npm test [-- PATH... AVA_OPTION...]`, and with `--long` or `--extended` first the other tiers (docs/design/testing.md). */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SelectionError, selectTests } from './select-tests.js';
import { processesOf } from './shared-processes.js';

const ROOT = join(import.meta.dirname, '../../../..');
const AVA = 'node_modules/ava/entrypoints/cli.js';
const ISOLATE = new URL('./isolate.js', import.meta.url);

process.exitCode = main(process.argv.slice(2));

function main(args: readonly string[]): number {
  const tier = args[0] === '--long' ? 'long' : args[0] === '--extended' ? 'extended' : 'quick';
  const words = args.slice(tier === 'quick' ? 0 : 1);
  const firstOption = words.findIndex((word) => word.startsWith('-'));
  const paths = firstOption === -1 ? words : words.slice(0, firstOption);
  // npm runs this in the repository, wherever it was called.
  const given = paths.length === 0 ? ['test'] : paths.map((path) => resolve(process.env.INIT_CWD ?? '.', path));
  let files: string[];
  try {
    files = [...new Set(given.flatMap((path) => selectTests(ROOT, path, tier, console.log)))];
  } catch (error) {
    if (!(error instanceof SelectionError)) throw error;
    console.error(`${error.message}\nusage: npm test -- [TEST FILE | FOLDER | SOURCE FILE]... [--match 'TITLE*']`);
    return 2;
  }
  if (paths.length !== 0) console.log(files.join('\n'));
  return runAva(files, words.slice(paths.length));
}

function runAva(files: readonly string[], options: readonly string[]): number {
  mkdirSync(join(ROOT, 'dist/test-groups'), { recursive: true });
  const folder = mkdtempSync(join(ROOT, 'dist/test-groups/run-'));
  try {
    const modules = [...processesOf(files)].map(([name, members]) => {
      if (name === members[0]) return compiled(name);
      // ava wants all tests declared in one tick, so one module imports all files statically.
      const imported = [ISOLATE, ...members.map((file) => pathToFileURL(join(ROOT, compiled(file))))];
      const module = join(folder, `${name}.test.js`);
      writeFileSync(module, imported.map((url) => `import ${JSON.stringify(url)};\n`).join(''));
      return relative(ROOT, module);
    });
    return spawnSync(process.execPath, [AVA, ...modules, ...options], { cwd: ROOT, stdio: 'inherit' }).status ?? 1;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function compiled(file: string): string {
  return join('dist', file.replace(/\.ts$/, '.js'));
}
