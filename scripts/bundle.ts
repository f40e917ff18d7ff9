/**
 * Part of `npm run build`, after the compiler: bundles what `bin/memdb.js` runs into `dist/program/`. Node.js takes
 * at least half a millisecond to resolve, read and link each module, and a node has 300 of them
 * (docs/decisions/runtime.md). Source maps lead back to the sources. It does nothing if no input has changed.
 */
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type InputOptions, type OutputOptions, type Plugin, rolldown } from 'rolldown';
import { type ExportsOf, HotPathRewrites } from './hot-path-rewrites.js';

interface OutputFile {
  readonly path: string;
  readonly contents: string | Uint8Array;
}

const root = join(import.meta.dirname, '../..');
const folder = 'dist/program';

/** The entry points: the program, the disk worker thread, and the script thread. */
const entries = ['main.js', 'platform/disk-worker.js', 'script-thread-main.js'];

const TARGET = 'node26';

/** All that the bundle depends on, apart from the version of Node.js. The last file stands for the installed libraries. */
const INPUTS = [
  'dist/{src,scripts}/**/*.js',
  '{protocol,ring,clients/typescript,clustermanager}/dist/**/*.js',
  // `bin/memdb.js` ignores a bundle that is older than these.
  '{dist/src,protocol/dist,ring/dist,clients/typescript/dist}/.tsbuildinfo',
  'bin/*.js',
  'package.json',
  'node_modules/.package-lock.json',
];

const stampFile = join(root, 'dist/program.stamp');
const stamp = stampOfInputs();
const isBuilt = existsSync(stampFile) && existsSync(join(root, folder, 'main.js'));
if (isBuilt && readFileSync(stampFile, 'utf8') === stamp) process.exit(0);
rmSync(stampFile, { force: true });

const commands = bundle(
  {
    input: Object.fromEntries(entries.map((entry) => [entry.replace(/\.js$/, ''), `dist/src/${entry}`])),
    plugins: [ownSourceMaps()],
    transform: { target: TARGET },
  },
  // Modules that load a file beside them are in platform/, so the relative paths also hold in the bundle.
  { format: 'esm', chunkFileNames: 'platform/[name]-[hash].js' },
);

/** The server alone, as one function: V8's code cache works for a script, but not for an ES module. */
const server = bundle(
  {
    input: 'dist/src/server-main.js',
    plugins: [ownSourceMaps(), hotPaths()],
    transform: { target: TARGET, define: { 'import.meta.url': '$url' } },
    optimization: { inlineConst: { mode: 'all', pass: 5 } },
  },
  {
    format: 'cjs',
    entryFileNames: 'platform/server.cjs',
    codeSplitting: false,
    postBanner: '(function(require,$url){"use strict";',
    postFooter: '})',
  },
);

/** `@memdb/server/testing`. As CommonJS, every test runner can load it. */
const testing = bundle(
  {
    input: 'dist/src/cli/testing.js',
    plugins: [ownSourceMaps()],
    transform: { target: TARGET },
    treeshake: { moduleSideEffects: false },
  },
  { format: 'cjs', entryFileNames: 'platform/testing.cjs', codeSplitting: false },
);

write((await Promise.all([server, commands, testing])).flat());
const testingTypes = readFileSync(join(root, 'dist/src/cli/testing.d.ts'), 'utf8').replace(
  /^\/\/# sourceMappingURL.*/m,
  '',
);
writeFileSync(join(root, folder, 'platform/testing.d.cts'), testingTypes);
// Lets the bundle's `readLua` load Lua already metered, instead of instrumenting it again.
const { readLua } = await import(new URL('../src/platform/lua-file.js', import.meta.url).href);
writeFileSync(join(root, folder, 'platform/lua.wasm'), readLua());
writeCodeCache();
// Commands have filled it from the files of earlier builds.
rmSync(join(root, 'dist/code-cache'), { recursive: true, force: true });
writeFileSync(stampFile, stamp);

/** A hash of the name of each input, and of when it was last written. */
function stampOfInputs(): string {
  const paths = globSync(INPUTS, { cwd: root, exclude: ['clustermanager/dist/dashboard'] }).sort();
  return hash(
    'sha256',
    [process.version, ...paths.map((path) => `${path} ${statSync(join(root, path)).mtimeMs}`)].join(),
  );
}

async function bundle(input: InputOptions, options: OutputOptions): Promise<OutputFile[]> {
  // Native and optional.
  const external = ['lz4', 'lz4-napi', 'bufferutil', 'utf-8-validate'];
  const build = await rolldown({ cwd: root, platform: 'node', external, ...input });
  const { output } = await build.generate({
    dir: folder,
    sourcemap: true,
    sourcemapExcludeSources: true,
    // Identifiers are kept for profiles and stack traces. The rest is minified, so that it parses faster.
    minify: { mangle: false, compress: { keepNames: { function: true, class: true } }, codegen: { asciiOnly: true } },
    ...options,
  });
  return output.map((file) => ({
    path: join(root, folder, file.fileName),
    contents: file.type === 'chunk' ? file.code : file.source,
  }));
}

function isOwn(id: string): boolean {
  return /^(?:dist\/src|(?:protocol|ring|clients\/typescript|clustermanager)\/dist)\//.test(relative(root, id));
}

/** Loads MemDB's own modules with their source maps. */
function ownSourceMaps(): Plugin {
  return {
    name: 'own-source-maps',
    load: (id) => (isOwn(id) ? { code: readFileSync(id, 'utf8'), map: readFileSync(`${id}.map`, 'utf8') } : null),
  };
}

/** Rewrites MemDB's own modules for speed. */
function hotPaths(): Plugin {
  const rewrites = new HotPathRewrites();
  return {
    name: 'hot-paths',
    async transform(code, id) {
      if (!isOwn(id)) return null;
      const exportsOf: ExportsOf = async (specifier) => {
        const imported = (await this.resolve(specifier, id))?.id;
        return imported !== undefined && isOwn(imported) ? await import(pathToFileURL(imported).href) : undefined;
      };
      return { code: await rewrites.apply(code, exportsOf), map: null };
    },
  };
}

/** Writes entry points last, so that a concurrent start finds their imports. Then removes files of earlier builds. */
function write(files: readonly OutputFile[]): void {
  const isEntry = ({ path }: OutputFile): boolean => entries.includes(relative(join(root, folder), path));
  for (const file of [...files.filter((file) => !isEntry(file)), ...files.filter(isEntry)]) {
    mkdirSync(dirname(file.path), { recursive: true });
    writeFileSync(file.path, file.contents);
  }
  const written = new Set(files.map(({ path }) => path));
  for (const name of readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })) {
    const path = join(root, folder, name);
    const isProgram = name.includes('.js') && !name.startsWith('dashboard');
    if (isProgram && existsSync(path) && !written.has(path)) rmSync(path);
  }
}

/** Fills V8's code cache by running the server once, up to where it would open its log. */
function writeCodeCache(): void {
  const words = ['server', '--config', 'etc/memdb/memdb.toml', '--print-config'];
  const options = { cwd: root, encoding: 'utf8', env: {} } as const;
  const { status, stderr } = spawnSync(process.execPath, ['dist/scripts/keep-server.js', ...words], options);
  if (status !== 0) throw new Error(`the node's program does not run: ${stderr}`);
}
