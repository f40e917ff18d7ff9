/**
 * Part of `npm run build`, after the compiler: bundles what `bin/memdb.js` runs into `dist/program/`. Node.js takes
 * at least half a millisecond to resolve, read and link each module, and a node has 300 of them
 * (docs/decisions/starting-fast.md). Source maps lead back to the sources.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BuildOptions, build, type OutputFile } from 'esbuild';

const root = fileURLToPath(new URL('../../', import.meta.url));
const folder = 'dist/program';

/** The entry points: the program, the disk worker thread, and the script thread. */
const entries = ['main.js', 'platform/disk-worker.js', 'script-thread-main.js'];

const common = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node20',
  sourcemap: true,
  sourcesContent: false,
  // Identifiers are kept for profiles and stack traces. The rest is minified, so that it parses faster.
  minifyWhitespace: true,
  minifySyntax: true,
  // Native and optional.
  external: ['lz4', 'lz4-napi', 'bufferutil', 'utf-8-validate'],
  write: false,
  logLevel: 'warning',
} as const satisfies BuildOptions;

const commands = await build({
  ...common,
  entryPoints: entries.map((entry) => `dist/src/${entry}`),
  outbase: 'dist/src',
  outdir: folder,
  // Modules that load a file beside them are in platform/, so the relative paths also hold in the bundle.
  chunkNames: 'platform/[name]-[hash]',
  // Lazily loaded code stays in separate chunks, and no code is duplicated.
  splitting: true,
  format: 'esm',
  // CommonJS packages need `require` for built-in modules. The banner's names collide with none in a module.
  banner: {
    js: "import { createRequire as $makeRequire } from 'node:module'; const require = $makeRequire(import.meta.url);",
  },
});

/** The server alone, as one function: V8's code cache works for a script, but not for an ES module. */
const server = await build({
  ...common,
  entryPoints: ['dist/src/server-main.js'],
  outfile: `${folder}/platform/server.cjs`,
  format: 'cjs',
  define: { 'import.meta.url': '$url' },
  banner: { js: '(function(require,$url){"use strict";' },
  footer: { js: '})' },
});

write([...server.outputFiles, ...commands.outputFiles]);
// Lets the bundle's `readLua` load Lua already metered, instead of instrumenting it again.
const { readLua } = await import(new URL('../src/platform/lua-file.js', import.meta.url).href);
writeFileSync(join(root, folder, 'platform/lua.wasm'), readLua());
writeCodeCache();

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
