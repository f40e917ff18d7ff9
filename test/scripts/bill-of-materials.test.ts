import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import test from 'ava';
import { billOfMaterials } from '../../scripts/release/bill-of-materials.js';
import { bundledPackages } from '../../scripts/release/bundled-packages.js';

test('the bill of materials names each bundled package once, in the version that is bundled', (t) => {
  const { metadata, components } = billOfMaterials();
  const bundled = bundledPackages()
    .map((folder) => JSON.parse(readFileSync(`${folder}/package.json`, 'utf8')))
    .map(({ name, version }) => `${name}@${version}`);
  const listed = components.map(({ purl = '' }) => decodeURIComponent(purl.replace('pkg:npm/', '')));
  t.deepEqual(listed, [...new Set(bundled)]);
  t.true(components.some(({ purl }) => purl?.startsWith('pkg:npm/%40hono/node-server@')));
  t.like(metadata.component, { type: 'application', name: '@memdb/server' });
});

test('compiled parts have what a scanner needs, and every version that their binary reveals', (t) => {
  const parts = billOfMaterials().components.flatMap(({ components = [] }) => components);
  const unknown = parts.filter(({ version }) => version === undefined).map(({ name }) => name);
  t.deepEqual(unknown.sort(), ['Emscripten', 'memchr', 'musl', 'rustc-hash']);
  for (const { purl, version } of parts)
    t.regex(`${purl}`, new RegExp(`^pkg:[\\w/-]+${version ? `@${version}` : ''}$`));
  t.true(parts.some(({ purl }) => /^pkg:cargo\/lz4_flex@\d+\.\d+\.\d+$/.test(`${purl}`)));
  t.true(parts.some(({ cpe }) => cpe === 'cpe:2.3:a:lua:lua:5.1.5:*:*:*:*:*:*:*'));
});

test('a checkout installs what its build needs, also with NODE_ENV=production', (t) => {
  const env = { PATH: process.env.PATH, HOME: process.env.HOME, NODE_ENV: 'production' };
  t.regex(execFileSync('npm', ['ls', '--depth=0', 'typescript'], { env, encoding: 'utf8' }), /typescript@/);
});
