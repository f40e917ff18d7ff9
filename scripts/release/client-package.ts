import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { transformSync } from '@swc/core';
import { copy, inStaging, pack, readManifest, root } from './staging.js';

/** Source maps are left out, since their sources are not shipped. */
const SOURCE_MAP = /\n\/\/# sourceMappingURL=.*\n?$/;

/** The package's own copies. The protocol is not published, so npm would look it up where anybody could claim the name. */
const INCLUDED = { '@memdb/protocol': 'protocol/index.js', tweetnacl: 'tweetnacl.js' };

const ENTRIES = { '.': 'index', './tools': 'tools/index', './parts/*.js': '*' };

/** Packs the client with its types, as ES modules in `dist` and as CommonJS in `cjs`. */
export function packClient(target: string): void {
  inStaging((staging) => {
    const [dist, cjs] = [join(staging, 'dist'), join(staging, 'cjs')];
    copy('clients/typescript/dist', dist);
    copy('clients/typescript/README.md', join(staging, 'README.md'));
    copy('protocol/dist', join(dist, 'protocol'));
    writeFileSync(join(dist, INCLUDED.tweetnacl), tweetnaclAsModule());
    for (const name of readdirSync(dist, { recursive: true, encoding: 'utf8' })) {
      if (!/\.(js|d\.ts)$/.test(name)) continue;
      const text = withIncludedImports(name, readFileSync(join(dist, name), 'utf8').replace(SOURCE_MAP, ''));
      writeFileSync(join(dist, name), text);
      mkdirSync(dirname(join(cjs, name)), { recursive: true });
      writeFileSync(join(cjs, name), name.endsWith('.js') ? asCommonJs(text) : text);
    }
    writeFileSync(join(cjs, 'package.json'), '{ "type": "commonjs" }\n');
    pack(staging, clientManifest(), target);
  });
}

function clientManifest(): object {
  const { version, description, license } = readManifest('clients/typescript');
  // With `module-sync`, Node.js would load other files for `require` than those that a tracer of deployments copies.
  const conditionsOf = (file: string): object => ({
    module: `./dist/${file}.js`,
    require: `./cjs/${file}.js`,
    default: `./dist/${file}.js`,
  });
  return {
    name: '@memdb/client',
    version,
    description,
    license,
    type: 'module',
    engines: readManifest('.').engines,
    main: './cjs/index.js',
    types: './cjs/index.d.ts',
    typesVersions: { '*': { tools: ['cjs/tools/index.d.ts'] } },
    exports: Object.fromEntries(Object.entries(ENTRIES).map(([entry, file]) => [entry, conditionsOf(file)])),
    sideEffects: false,
  };
}

function withIncludedImports(name: string, source: string): string {
  return Object.entries(INCLUDED).reduce((text, [specifier, file]) => {
    const path = relative(dirname(name), file);
    return text.replaceAll(new RegExp(`(['"])${specifier}\\1`, 'g'), `'${path.startsWith('.') ? path : `./${path}`}'`);
  }, source);
}

function asCommonJs(text: string): string {
  return transformSync(text, {
    swcrc: false,
    jsc: { target: 'esnext' },
    module: { type: 'commonjs', importInterop: 'swc' },
  }).code;
}

/** tweetnacl, which is in the public domain, calls `require`, and that throws in a bundle of ES modules. */
function tweetnaclAsModule(): string {
  const source = readFileSync(join(root, 'node_modules/tweetnacl/nacl-fast.js'), 'utf8');
  return `import * as nodeCrypto from 'node:crypto';
const tweetnacl = { exports: {} };
((module, require, self) => {
${source}
})(tweetnacl, () => nodeCrypto, undefined);
export default tweetnacl.exports;
`;
}
