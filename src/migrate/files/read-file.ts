import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { EntryOrRejection } from '../entry.js';
import type { Origin } from '../origin.js';
import { Selection } from '../selection.js';
import { findHeader, readCsv } from './csv.js';
import { readJsonLines, readJsonList } from './json-lines.js';
import { nameOfFile, recognizeFormat } from './other-formats.js';
import { readRdbFile } from './read-rdb-file.js';
import { peekText, readText } from './read-text.js';
import { withSpacesJoined } from './space-lines.js';

export interface FileOptions {
  /** Path of the file to import, as the user typed it; `-` is standard input. */
  readonly path: string;
  readonly encoding: string | undefined;
  readonly nowMs: () => number;
  /** Reads the file once more; undefined for a pipe. */
  readonly reread?: (() => AsyncIterable<Uint8Array>) | undefined;
  /** That of the client, with one character for each byte. The names of queues get it. */
  readonly keyPrefix?: string;
  /** Default: all entries. */
  readonly selection?: Selection;
  /** Text without any entry is an error, since that is what a failed program before a pipe leaves. */
  readonly needsEntries?: boolean;
  /** Tells how a doubtful line is taken. */
  readonly onNote?: (text: string) => void;
  /** Awaited before the first entry of an RDB file. */
  readonly beforeRdb?: () => Promise<void>;
  /** Awaited before the entry that names an origin, and with undefined at the end of JSON that has named none. */
  readonly onOrigin?: (origin: Origin | undefined) => Promise<void>;
}

/** Characters that are read ahead to detect the format. */
const FORMAT_DETECTION_CHARACTERS: number = 16 * 1024;
const LEADING_COMMENTS = /^(?:\s*(?:#|\/\/).*)*\s*/;
const JSON_FILE = /\.(?:jsonl?|ndjson|jsonlines)$/i;
/** A line that begins a JSON object or list, unlike a title such as `[Customers]`. */
const JSON_START = /^[^\S\r\n]*(?:\{\s*["'}]|\[\s*[{\]])/m;

/** The entries of a file in JSON, CSV or RDB. */
export async function* readFile(
  chunks: AsyncIterable<Uint8Array>,
  options: FileOptions,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const { path, encoding, nowMs, reread, keyPrefix = '', selection = new Selection({}) } = options;
  const { isRdb, bytes } = await recognizeFormat(chunks, path);
  if (isRdb) await options.beforeRdb?.();
  const again = reread && (() => readTextFile(reread(), { path, encoding, nowMs }));
  yield* isRdb
    ? readRdbFile(bytes, path, selection)
    : selection.select(withSpacesJoined(readTextFile(bytes, options), nowMs, again, keyPrefix));
  selection.requireSource(nameOfFile(path));
}

/** The text shows whether it is JSON or CSV, and failing that the name of the file. */
async function* readTextFile(
  chunks: AsyncIterable<Uint8Array>,
  { path, encoding, nowMs, needsEntries, onNote, onOrigin }: FileOptions,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const name = nameOfFile(path);
  const { start, textFrom } = await peekText(readText(chunks, encoding, name), FORMAT_DETECTION_CHARACTERS);
  if (start.slice(0, 2).includes('\0')) {
    const message = `${name} begins with a zero byte, so it is no UTF-8 text. If it is UTF-16, add --encoding utf-16le or utf-16be`;
    throw new CliError('not-text', ExitCode.failed, message);
  }
  const comments = LEADING_COMMENTS.exec(start)?.[0] ?? '';
  const first = start.slice(comments.length);
  const headerAt = findHeader(start)?.start ?? Number.POSITIVE_INFINITY;
  const jsonAt = JSON_START.exec(start)?.index ?? Number.POSITIVE_INFINITY;
  const hasHeader = headerAt < jsonAt && !first.startsWith('{');
  const isList = !hasHeader && /^(\[|\{\s*"entries"\s*:)/.test(first);
  const isJson =
    !hasHeader && (first === '' || first.startsWith('{') || Number.isFinite(jsonAt) || JSON_FILE.test(path));
  let hasOrigin = false;
  const json = {
    nowMs,
    onOrigin: async (origin: Origin): Promise<void> => {
      hasOrigin = true;
      await onOrigin?.(origin);
    },
  };
  // A list shows where it ends, so an empty one is meant.
  let isEmpty = !isList;
  const lines = isList
    ? readJsonList(textFrom(comments.length), json, name)
    : isJson
      ? readJsonLines(textFrom(0), json)
      : readCsv(textFrom(0), nowMs, name, onNote);
  for await (const line of lines) {
    isEmpty = false;
    yield line;
  }
  if (isEmpty && needsEntries) {
    const message = `${name} has no entry, so nothing is removed. Has the program that wrote it failed? To empty a database, use memdb redis FLUSHDB`;
    throw new CliError('no-input', ExitCode.failed, message);
  }
  if ((isList || isJson) && !hasOrigin) await onOrigin?.(undefined);
}
