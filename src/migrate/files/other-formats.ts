import { basename, dirname } from 'node:path';
import { versionOfHeader } from '../../rdb/format.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { latin1 } from '../../terminal/value-text.js';

/** Number of bytes at the start of a file that are examined to recognize its format. */
const DETECTION_PREFIX_BYTES = 262;
/** The first bytes of compressed files, and the programs that unpack them. */
const COMPRESSORS: Readonly<Record<string, string>> = {
  '\x1f\x8b': 'gzip',
  '\x1f\x9d': 'gzip',
  '\xfd7zXZ\0': 'xz',
  '\x5d\0\0': 'xz',
  BZh: 'bzip2',
  '\x28\xb5\x2f\xfd': 'zstd',
  '\x04\x22\x4d\x18': 'lz4',
};
const TAR_MARK_OFFSET = 257;
/** The port suggested for a temporary Redis. Not the default one, where the original may be running. */
const TEMPORARY_REDIS_PORT = 6390;
/** Matches the names of the files that make up a Redis 7 append-only file (AOF), which is stored as a folder. */
const AOF_PART = /^(.+)\.(?:manifest|\d+\.(?:base|incr)\.(?:rdb|aof))$/;

export const nameOfFile = (path: string): string => (path === '-' ? 'standard input' : path);

/**
 * Reads the first bytes of a file, and returns whether it is an RDB file, and all its bytes.
 *
 * @throws CliError that says how to import it, if it is in a well-known format that import does not read.
 */
export async function recognizeFormat(
  chunks: AsyncIterable<Uint8Array>,
  path: string,
): Promise<{ readonly isRdb: boolean; readonly bytes: AsyncIterable<Uint8Array> }> {
  if (basename(path) === 'appendonlydir')
    throw unsupportedFormat(path, redisImportAdvice(path, 'appendonlydir', '--appendonly yes'));
  const rest = chunks[Symbol.asyncIterator]();
  let start: Uint8Array = new Uint8Array(0);
  while (start.length < DETECTION_PREFIX_BYTES) {
    const { done, value } = await rest.next();
    if (done === true) break;
    start = Buffer.concat([start, value]);
  }
  const text = latin1(start.subarray(0, DETECTION_PREFIX_BYTES));
  const advice = unsupportedFormatAdvice(text, path === '-' ? 'FILE' : path);
  if (advice !== undefined) throw unsupportedFormat(path, advice);
  async function* bytes(): AsyncGenerator<Uint8Array, void, undefined> {
    yield start;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  return { isRdb: versionOfHeader(text) !== undefined || /\.rdb$/i.test(path), bytes: bytes() };
}

export function appendOnlyFileError(path: string): CliError {
  return unsupportedFormat(path, redisImportAdvice(path === '-' ? 'FILE' : path, 'appendonly.aof', '--appendonly yes'));
}

function unsupportedFormat(path: string, advice: string): CliError {
  return new CliError('other-format', ExitCode.failed, `${nameOfFile(path)} ${advice}`);
}

function unsupportedFormatAdvice(start: string, path: string): string | undefined {
  const isSnapshot = versionOfHeader(start) !== undefined;
  const isLog = /^(#TS:\d+\r\n)?\*\d+\r\n\$\d/.test(start);
  const [, whole] = AOF_PART.exec(basename(path)) ?? [];
  if (whole !== undefined && (isSnapshot || isLog || start.startsWith('file '))) {
    return redisImportAdvice(dirname(path), 'appendonlydir', `--appendonly yes --appendfilename ${shellQuote(whole)}`);
  }
  // An append-only file may begin with a snapshot. Loaded as a snapshot, it would lack its later writes.
  if (isLog || (isSnapshot && /\.aof\b/.test(basename(path))))
    return redisImportAdvice(path, 'appendonly.aof', '--appendonly yes');
  const [, compressor] = Object.entries(COMPRESSORS).find(([mark]) => start.startsWith(mark)) ?? [];
  const isTar = !isSnapshot && start.includes('\0') && start.startsWith('ustar', TAR_MARK_OFFSET);
  if (isTar || (compressor !== undefined && /\.(tar\.\w+|t[gx]z|tbz2?|tzst)$/i.test(path)))
    return `is a tar archive. List its files with tar -tf ${shellQuote(path)}, and import one with\n  tar -xOf ${shellQuote(path)} dump.rdb | memdb import -`;
  if (compressor !== undefined)
    return `is compressed. Import it with\n  ${compressor} -dc ${shellQuote(path)} | memdb import -`;
  if (start.startsWith('7z\xbc\xaf') || start.startsWith('Rar!\x1a'))
    return 'is an archive. Unpack it, and import the file in it';
  if (start.startsWith('PK\x03\x04') || start.startsWith('\xd0\xcf\x11\xe0')) {
    return 'is a workbook or a ZIP archive. Save the sheet as CSV ("CSV UTF-8" in Excel), or unpack the archive';
  }
  return undefined;
}

/**
 * Instructions for importing an append-only file by loading it into a temporary Redis server. They use a copy of the
 * file, because Redis moves and rewrites it.
 */
function redisImportAdvice(path: string, name: string, options: string): string {
  return [
    'is an append-only file of Redis, which import reads only from a running server. Serve a copy of it with redis-server or valkey-server:',
    `  copy=$(mktemp -d) && cp -R ${shellQuote(path)} "$copy/${name}" && redis-server --dir "$copy" --bind 127.0.0.1 --port ${TEMPORARY_REDIS_PORT} ${options}`,
    'and run in another terminal:',
    `  memdb import --from redis://127.0.0.1:${TEMPORARY_REDIS_PORT}`,
  ].join('\n');
}

/** Quotes a word for a shell. */
function shellQuote(word: string): string {
  return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
