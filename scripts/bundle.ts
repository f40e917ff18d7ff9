/**
 * Part of `npm run build`, after the compiler: bundles what `bin/memdb.js` runs into `dist/program/`. Node.js takes
 * at least half a millisecond to resolve, read and link each module, and a node has 300 of them
 * (docs/decisions/starting-fast.md). Source maps lead back to the sources.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type BuildOptions, build } from 'esbuild';
import { type Plugin, rolldown } from 'rolldown';
import { type ExportsOf, HotPathRewrites } from './hot-path-rewrites.js';

interface OutputFile {
  readonly path: string;
  readonly contents: string | Uint8Array;
}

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

/**
 * The server alone, as one function: V8's code cache works for a script, but not for an ES module. Unlike esbuild,
 * Rolldown leaves constants `const`, so V8 can fold them.
 */
const serverBuild = await rolldown({
  cwd: root,
  input: 'dist/src/server-main.js',
  platform: 'node',
  external: common.external,
  plugins: [ownModules()],
  transform: { target: common.target, define: { 'import.meta.url': '$url' } },
  optimization: { inlineConst: { mode: 'all', pass: 5 } },
});
const { output } = await serverBuild.generate({
  file: `${folder}/platform/server.cjs`,
  format: 'cjs',
  codeSplitting: false,
  sourcemap: true,
  sourcemapExcludeSources: true,
  minify: { mangle: false, compress: { keepNames: { function: true, class: true } }, codegen: { asciiOnly: true } },
  postBanner: '(function(require,$url){"use strict";',
  postFooter: '})',
});
const server = output.map((file) => ({
  path: join(root, folder, 'platform', file.fileName),
  contents: file.type === 'chunk' ? file.code : file.source,
}));

write([...server, ...commands.outputFiles]);
// Lets the bundle's `readLua` load Lua already metered, instead of instrumenting it again.
const { readLua } = await import(new URL('../src/platform/lua-file.js', import.meta.url).href);
writeFileSync(join(root, folder, 'platform/lua.wasm'), readLua());
writeCodeCache();

/** Loads MemDB's own modules with their source maps, and rewrites them for speed. */
function ownModules(): Plugin {
  const rewrites = new HotPathRewrites();
  const isOwn = (id: string): boolean => /^(?:dist\/src|protocol\/dist|ring\/dist)\//.test(relative(root, id));
  return {
    name: 'own-modules',
    load: (id) => (isOwn(id) ? { code: readFileSync(id, 'utf8'), map: readFileSync(`${id}.map`, 'utf8') } : null),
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
