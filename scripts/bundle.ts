/**
 * `npm run build`, after the compiler: puts what `bin/memdb.js` runs into few files, in `dist/program/`. The runtime takes
 * half a millisecond and more for each module that it finds, reads and links, and a node has 300 of them
 * (docs/decisions/starting-fast.md). Source maps lead back to the sources.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BuildOptions, build, type OutputFile } from 'esbuild';

const root = fileURLToPath(new URL('../../', import.meta.url));
const folder = 'dist/program';

/** What is started by its path: the program, the thread that makes files, and the one that runs scripts. */
const entries = ['main.js', 'platform/disk-worker.js', 'script-thread-main.js'];

const common = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node20',
  sourcemap: true,
  sourcesContent: false,
  // Names stay: they are what a profile and a stack show. The rest is read faster when it is shorter.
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
  // Modules that look for a file beside them are in platform/: there they find it as they do uncompiled.
  chunkNames: 'platform/[name]-[hash]',
  // What a command loads on demand stays apart, and nothing is there twice.
  splitting: true,
  format: 'esm',
  // Packages that are CommonJS ask for modules of the runtime. The names are none that a module has.
  banner: {
    js: "import { createRequire as $makeRequire } from 'node:module'; const require = $makeRequire(import.meta.url);",
  },
});

/** A node alone, as one function: the engine keeps what it compiled of a script, and of a module it does not. */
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
// The bundle's `readLua` finds it here, and need not add the meter again.
const { readLua } = await import(new URL('../src/platform/lua-file.js', import.meta.url).href);
writeFileSync(join(root, folder, 'platform/lua.wasm'), readLua());
keepCompiled();

/** Entries come last, so that whoever starts meanwhile finds what they import; files of earlier builds go after that. */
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

/** Has the node's program run once, up to where it would open its log. */
function keepCompiled(): void {
  const words = ['server', '--config', 'etc/memdb/memdb.toml', '--print-config'];
  const options = { cwd: root, encoding: 'utf8', env: {} } as const;
  const { status, stderr } = spawnSync(process.execPath, ['dist/scripts/keep-server.js', ...words], options);
  if (status !== 0) throw new Error(`the node's program does not run: ${stderr}`);
}
