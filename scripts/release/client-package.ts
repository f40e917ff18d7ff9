import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { copy, inStaging, pack, readManifest } from './staging.js';

/**
 * Packs the client with its types. The protocol package is bundled, since it is not published: otherwise npm would
 * look it up in the registry, where anybody could claim the name.
 */
export function packClient(target: string): void {
  inStaging((staging) => {
    copy('clients/typescript/dist', join(staging, 'dist'));
    copy('clients/typescript/README.md', join(staging, 'README.md'));
    copy('protocol/dist', join(staging, 'dist/protocol'));
    const dist = join(staging, 'dist');
    for (const name of readdirSync(dist, { recursive: true, encoding: 'utf8' })) {
      if (!/\.(js|d\.ts)$/.test(name) || name.startsWith('protocol')) continue;
      const path = join(dist, name);
      const to = relative(dirname(path), join(dist, 'protocol/index.js'));
      const specifier = to.startsWith('.') ? to : `./${to}`;
      const text = readFileSync(path, 'utf8');
      writeFileSync(path, text.replaceAll(/(['"])@memdb\/protocol\1/g, `'${specifier}'`).replace(sourceMap, ''));
    }
    const { version, description, license, exports } = readManifest('clients/typescript');
    const { engines } = readManifest('.');
    const { dependencies } = readManifest('protocol');
    const manifest = {
      name: '@memdb/client',
      version,
      description,
      license,
      type: 'module',
      engines,
      exports,
      dependencies,
    };
    pack(staging, { ...manifest, sideEffects: false }, target);
  });
}

/** Source maps are left out, since their sources are not shipped. */
const sourceMap = /\n\/\/# sourceMappingURL=.*\n?$/;
