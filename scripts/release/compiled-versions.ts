import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

/** The versions that the binaries of a package reveal, by the name of the compiled part. */
export function compiledVersions(name: string, folder: string): Map<string, string> {
  // The binary does not name its patch level. The package's sources have the last release of Lua 5.1.
  if (name === 'wasmoon-lua5.1') return new Map([['Lua 5.1', '5.1.5']]);
  return name === 'lz4-napi' ? versionsInCodec(folder) : new Map();
}

/** Rust keeps the source path of each crate that can panic. mimalloc says its version when it is loaded. */
function versionsInCodec(folder: string): Map<string, string> {
  const program = `require(process.argv[1]); Object.keys(require.cache).find((file) => file.endsWith('.node'))`;
  const main = createRequire(join(folder, 'package.json')).resolve('./');
  const options = { env: { MIMALLOC_VERBOSE: '1' }, encoding: 'utf8' } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--print', program, main], options);
  if (status !== 0) throw new Error(`lz4-napi does not load, so the versions of its parts are unknown: ${stderr}`);
  const binary = readFileSync(stdout.trim(), 'latin1');
  const crates = [...binary.matchAll(/\/([\w-]+)-(\d+\.\d+\.\d+)\/src\//g)].map(([, crate, version]) => [
    crate,
    version,
  ]);
  const found = [
    ...crates,
    ['Rust standard library', /rustc version (\d+\.\d+\.\d+)/.exec(binary)?.[1]],
    ['mimalloc', /^mimalloc: v(\d+\.\d+\.\d+)/m.exec(stderr)?.[1]],
  ];
  return new Map(found.filter((pair): pair is [string, string] => pair[1] !== undefined));
}
