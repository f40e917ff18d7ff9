/**
 * Runs a program from V8's code cache. Compiling the half megabyte of a node's source takes longer than all else before
 * the log is read (docs/decisions/runtime.md). `npm run build` stores the cache beside the program, after a hash
 * of both.
 */
const { createHash } = require('node:crypto');
const { readFileSync, renameSync, writeFileSync } = require('node:fs');
const { createRequire, enableCompileCache } = require('node:module');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');
const { constants, Script } = require('node:vm');

const HASH_BYTES = 32;
const keptBeside = (file) => `${file}.kept`;
/** V8 accepts the cache of another build of Node.js that has the same V8 version, and then crashes. */
const build = JSON.stringify([process.version, process.versions.v8, process.config.variables]);
const hashOf = (source, compiled) => createHash('sha256').update(build).update(source).update(compiled).digest();

/**
 * The cache, if it is undamaged and was made by this build for exactly this source. V8 itself checks only the length of
 * the source and the compiler options.
 */
function readKept(file, source) {
  let kept;
  try {
    kept = readFileSync(keptBeside(file));
  } catch {
    return undefined;
  }
  const compiled = kept.subarray(HASH_BYTES);
  return hashOf(source, compiled).equals(kept.subarray(0, HASH_BYTES)) ? compiled : undefined;
}

/** Runs `file`, which is ASCII and holds a function of `require` and its own URL. Returns the argument for `keep`. */
function run(file) {
  const source = readFileSync(file);
  const url = pathToFileURL(file).href;
  const script = new Script(source.toString('latin1'), {
    filename: url,
    cachedData: readKept(file, source),
    importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
  });
  script.runInThisContext()(createRequire(file), url);
  return { file, source, script };
}

/** Saves the code that has been compiled so far. */
function keep({ file, source, script }) {
  const compiled = script.createCachedData();
  // Renamed atomically, so that a process that starts meanwhile reads either the old cache or the new one.
  writeFileSync(`${keptBeside(file)}.tmp`, Buffer.concat([hashOf(source, compiled), compiled]));
  renameSync(`${keptBeside(file)}.tmp`, keptBeside(file));
}

/** Lets Node.js keep the code of the modules that are loaded from now on. If it cannot write to `folder`, each start compiles them. */
function keepModules(folder) {
  enableCompileCache(join(folder, hashOf('', '').toString('hex', 0, 8)));
}

module.exports = { run, keep, keepModules };
