import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { copyManual } from './manual.js';
import { writeNotices } from './notices.js';
import { copy, inStaging, pack, readManifest } from './staging.js';

/** Native code that speeds things up; both ship what they compiled, so that no install script has to run. */
const OPTIONAL: readonly string[] = ['lz4-napi', 'bufferutil'];

/** Copies the bundle, which is self-contained: command line, node, manager and dashboard. */
export function copyProgram(folder: string): void {
  mkdirSync(join(folder, 'dist'), { recursive: true });
  copy('bin', join(folder, 'bin'));
  copy('dist/program', join(folder, 'dist/program'));
  writeNotices(join(folder, 'dist/program/LICENSES.txt'));
}

export function serverManifest(): object {
  const { version, description, license, engines, exports } = readManifest('.');
  const versions = {
    ...readManifest('clustermanager').optionalDependencies,
    ...readManifest('.').optionalDependencies,
  };
  return {
    name: '@memdb/server',
    version,
    description,
    license,
    type: 'module',
    engines,
    bin: { memdb: 'bin/memdb.js' },
    exports,
    // TypeScript reads no `exports` with "module": "commonjs".
    typesVersions: { '*': { testing: ['dist/program/platform/testing.d.cts'] } },
    optionalDependencies: Object.fromEntries(OPTIONAL.map((name) => [name, versions[name]])),
  };
}

export function packServer(target: string): void {
  inStaging((staging) => {
    copyProgram(staging);
    copyManual(staging);
    pack(staging, serverManifest(), target);
  });
}
