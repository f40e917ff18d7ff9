import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { bundledPackages, filesIn } from '../../scripts/release/bundled-packages.js';
import { noticesOf } from '../../scripts/release/notices.js';
import { root } from '../../scripts/release/staging.js';

test('every bundled package has the terms of its licence in the notices, and a copyright line', (t) => {
  const sections = noticesOf(bundledPackages())
    .replace(/^.*\n\n/, '')
    .split(`\n\n${'-'.repeat(72)}\n\n`);
  const byName = new Map(sections.map((section) => [section.split(' ', 1)[0], section]));
  for (const name of ['commander', 'hono', 'preact', 'uplot', '@fontsource-variable/inter', 'wasmoon-lua5.1']) {
    t.true(byName.has(name), name);
  }
  for (const [name, section] of byName) {
    t.regex(section, /WITHOUT WARRANT|"AS IS"/i, name);
    if (/^.*\(MIT\)/.test(section)) t.regex(section, /^\W*Copyright \S/m, name);
    if (/^.*Apache-2\.0/.test(section)) t.regex(section, /such warranty or additional liability/, name);
  }
  t.regex(byName.get('@bufbuild/protobuf') ?? '', /^Copyright 2008 Google Inc.*\n\nRedistribution and use/m);
});

test('Lua and each Rust crate in the codec have a notice of their own, with holder and terms', (t) => {
  const notices = noticesOf(bundledPackages());
  const crates = filesIn(join(root, 'node_modules/@antoniomuso'), /\.node$/).flatMap((binary) =>
    [...readFileSync(binary, 'latin1').matchAll(/\/([\w-]+)-\d+\.\d+\.\d+\/src\//g)].map(([, name]) => name),
  );
  t.true(crates.includes('lz4_flex'));
  for (const name of new Set(['Lua 5.1', 'musl', 'Rust standard library', 'mimalloc', ...crates]))
    t.regex(notices, new RegExp(`^${name}, in .*\n\n(Copyright .*\n)+\nPermission `, 'm'), name);
});

test('the release fails if the licence text or copyright holder of a bundled package is missing', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'memdb-notices-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const noticesFor = (license: string) => () => {
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ name: 'bare', version: '1.0.0', license }));
    noticesOf([join(root, 'node_modules/commander'), folder]);
  };
  t.throws(noticesFor('Zlib'), { message: /^bare 1.0.0 \(Zlib\) has no licence file/ });
  t.throws(noticesFor('MIT'), { message: /names no copyright holder/ });
});

test('the systemd unit keeps the server running when one of its child processes is OOM-killed', (t) => {
  t.regex(readFileSync(join(root, 'etc/memdb/memdb.service'), 'utf8'), /^OOMPolicy=continue$/m);
});
