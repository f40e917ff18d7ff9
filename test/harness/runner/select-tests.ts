import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';

/** The folder in `test/` for the sources outside `src/`. Each folder of `src/` has one of its own name. */
const SUBJECT_BY_ROOT: Readonly<Record<string, string>> = {
  protocol: 'protocol',
  ring: 'ring',
  clients: 'client',
  clustermanager: 'manager',
  scripts: 'scripts',
  bench: 'bench',
};

/** A path that selects no test. The message says what to give instead. */
export class SelectionError extends Error {}

/** `npm test` runs the quick tests, `test:long` and `test:extended` the others. CI runs the first two kinds. */
export type Tier = 'quick' | 'long' | 'extended';

function tierOf(file: string): Tier {
  return (/\.(long|extended)\.test\.ts$/.exec(file)?.[1] as Tier | undefined) ?? 'quick';
}

/** All test files below a folder. Paths are relative to `root`, the repository. */
export function testsIn(root: string, folder: string): string[] {
  if (!existsSync(join(root, folder))) return [];
  const names = readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' });
  return names.flatMap((name) => (name.endsWith('.test.ts') ? [join(folder, name)] : [])).sort();
}

/**
 * The test files that a path stands for: a test file itself, the tests in a folder, or the tests of a source. Except in
 * the first case these are those of one tier. Throws `SelectionError`.
 */
export function selectTests(root: string, given: string, tier: Tier, note?: (text: string) => void): string[] {
  const path = relative(root, resolve(root, given)).replace(/^dist\/(.*)\.js$/, '$1.ts');
  if (!existsSync(join(root, path))) throw new SelectionError(`there is no file or folder ${given}`);
  if (path.endsWith('.test.ts')) return [path];
  const isFolder = statSync(join(root, path)).isDirectory();
  const folder = subjectFolderOf(path, isFolder);
  const ofAllTiers = testsIn(root, folder);
  const all = ofAllTiers.filter((file) => tierOf(file) === tier);
  const leftOut = isFolder ? [] : ofAllTiers.filter((file) => tierOf(file) !== tier && isNamedAfter(file, path));
  if (leftOut.length !== 0)
    note?.(`Its tests of other tiers are left out. Run them by: npm test -- ${leftOut.join(' ')}`);
  if (all.length === 0) throw new SelectionError(`${folder}/ has no ${tier} tests`);
  const own = isFolder ? [] : all.filter((file) => isNamedAfter(file, path) || imports(root, file, path));
  // A source without tests of its own is tested through its neighbours.
  if (own.length === 0 && !isFolder)
    note?.(`No ${tier} test is named after ${path} or imports it. Those of its folder:`);
  const selected = own.length === 0 ? all : own;
  return path.startsWith('src/cli/commands/') ? [...selected, ...endToEndTestsOf(root, path, tier)] : selected;
}

/** The tests with real processes whose names have the name of this command. */
function endToEndTestsOf(root: string, command: string, tier: Tier): string[] {
  const name = basename(command, '.ts');
  return testsIn(root, 'test/system/e2e').filter(
    (file) => tierOf(file) === tier && basename(file).split(/[.-]/).includes(name),
  );
}

function subjectFolderOf(path: string, isFolder: boolean): string {
  const [top, second = ''] = path.split('/');
  if (top === 'test') return isFolder ? path : dirname(path).replace(/\/support$/, '');
  if (top === 'src' && !second.includes('.')) return join('test', second);
  if (top in SUBJECT_BY_ROOT) return join('test', SUBJECT_BY_ROOT[top]);
  if (top === 'docs') return 'test/docs';
  throw new SelectionError(`${path || '.'} has no folder of tests; test/system/ has those of whole processes`);
}

function isNamedAfter(test: string, source: string): boolean {
  return basename(test).split('.')[0] === basename(source).split('.')[0];
}

function imports(root: string, test: string, source: string): boolean {
  const specifier = relative(dirname(test), source).replace(/\.ts$/, '.js');
  return readFileSync(join(root, test), 'utf8').includes(`${specifier}'`);
}
