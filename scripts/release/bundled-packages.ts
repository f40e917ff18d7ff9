import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { root } from './staging.js';

/** Binaries that are not bundled. Lua is copied; the optional codec is copied for Debian, and installed by npm. */
const BINARIES = ['wasmoon-lua5.1', 'lz4-napi'];

/** The folders of all packages of which the program or its dashboard contains a part. */
export function bundledPackages(): string[] {
  const binaries = BINARIES.map((name) => join(root, 'node_modules', name)).filter((folder) => existsSync(folder));
  return [...new Set([...inProgram(), ...inDashboard(), ...binaries])].sort();
}

/** The files below a folder whose names match. */
export function filesIn(folder: string, name: RegExp): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && name.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

/** The source maps name every file that the bundler has read. */
function inProgram(): string[] {
  return filesIn(join(root, 'dist/program'), /\.map$/).flatMap((map) => {
    const { sources } = JSON.parse(readFileSync(map, 'utf8')) as { sources: string[] };
    return sources
      .filter((source) => source.includes('node_modules/'))
      .map((source) => packageOf(join(dirname(map), source)));
  });
}

/** The dashboard has no source maps, and none of the packages that it imports depends on another. */
function inDashboard(): string[] {
  const require = createRequire(join(root, 'clustermanager/package.json'));
  return filesIn(join(root, 'clustermanager/dashboard/src'), /\.tsx?$/)
    .flatMap((file) => [...readFileSync(file, 'utf8').matchAll(/(?:^import|\bfrom) '(?!\.|@memdb\/)([^']+)';$/gm)])
    .map(([, specifier = '']) => packageOf(require.resolve(specifier)));
}

function packageOf(file: string): string {
  const [folder] = /^.*node_modules[/\\](?:@[^/\\]+[/\\])?[^/\\]+/.exec(file) ?? [];
  if (folder === undefined) throw new Error(`${file} is in no package`);
  return folder;
}
