import { AppendOnlyFileError } from '../../rdb/reader.js';
import { RdbError } from '../../rdb/values.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { EntryOrRejection } from '../entry.js';
import type { Selection } from '../selection.js';
import { appendOnlyFileError, nameOfFile } from './other-formats.js';
import { RdbEntries } from './rdb-entries.js';

/** The selected entries of an RDB file. Throws CliError for one that cannot be read. */
export async function* readRdbFile(
  chunks: AsyncIterable<Uint8Array>,
  path: string,
  selection: Selection,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const entries = new RdbEntries(selection);
  try {
    for await (const chunk of chunks) for (const line of entries.push(chunk)) yield line;
    entries.end();
  } catch (error) {
    throw fileError(error, path, '. Keys that came before may be stored, and may be damaged too');
  }
}

/** Reads a whole file as `readRdbFile` does, to throw before anything is stored. Its checksum comes last. */
export async function checkRdbFile(
  chunks: AsyncIterable<Uint8Array>,
  path: string,
  selection: Selection,
): Promise<void> {
  const entries = new RdbEntries(selection);
  try {
    for await (const chunk of chunks) entries.check(chunk);
    entries.end();
  } catch (error) {
    throw fileError(error, path);
  }
}

function fileError(error: unknown, path: string, consequence = ''): unknown {
  if (error instanceof AppendOnlyFileError) return appendOnlyFileError(path);
  return error instanceof RdbError
    ? new CliError('bad-rdb', ExitCode.failed, `${nameOfFile(path)} ${error.message}${consequence}`, error)
    : error;
}
