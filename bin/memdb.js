#!/usr/bin/env sh
':' //; export GLIBC_TUNABLES="${GLIBC_TUNABLES-glibc.malloc.hugetlb=1:glibc.malloc.mmap_threshold=262144}"; exec node "$0" "$@"
// To a shell this file is a script that ends with the line above; to Node.js that line is a string and a comment.
// It asks the C library for huge pages, which has to be done before a process starts (docs/decisions/runtime.md).
const { existsSync, statSync } = require('node:fs');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');

const NODE_MAJOR_MIN = 26;
if (Number.parseInt(process.versions.node, 10) < NODE_MAJOR_MIN) {
  process.stderr.write(`memdb: needs Node.js ${NODE_MAJOR_MIN} or later, and this is ${process.version} (${process.execPath})\n`);
  process.exit(1);
}

const at = (path) => join(__dirname, '..', path);
/** When the file was written; 0 when there is none. */
const writtenMs = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;

// The bundle starts faster. It is used unless `tsc` alone has run since it was built.
const bundle = at('dist/program/main.js');
const sources = ['dist/src', 'protocol/dist', 'ring/dist', 'clients/typescript/dist'].map((folder) => at(`${folder}/.tsbuildinfo`));
const bundleIsFresh = sources.every((source) => writtenMs(source) <= writtenMs(bundle));
const main = bundleIsFresh ? bundle : at('dist/src/main.js');
const command = process.argv.slice(2).find((word) => !word.startsWith('-'));

// SIGHUP requests a reload, but by default it would end the process. Before the configuration is read, ignore it.
if (command === 'server') process.on('SIGHUP', () => {});

if (bundleIsFresh && command !== 'server') require('./kept-program.js').keepModules(at('dist/code-cache'));

if (bundleIsFresh && command === 'server') require('./kept-program.js').run(at('dist/program/platform/server.cjs'));
else if (existsSync(main)) void import(pathToFileURL(main).href);
else {
  process.stderr.write('memdb: not built yet; run `npm ci` (or `npm run build`) in the directory of MemDB\n');
  process.exitCode = 1;
}
