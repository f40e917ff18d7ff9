import { readCsv } from './csv.js';
import type { EntryOrRejection } from './entry.js';
import { readJsonLines, readJsonList } from './json-lines.js';
import { refuseOtherFormats } from './other-formats.js';
import { peekText, readText } from './read-text.js';

export interface FileOptions {
  /** Path of the file to import, as the user typed it; `-` is standard input. */
  readonly path: string;
  readonly encoding: string | undefined;
  readonly nowMs: () => number;
}

/** Characters that are read ahead to detect the format. */
const FORMAT_DETECTION_CHARACTERS = 1024;

/** The entries of a file. It is JSON if it begins with `{` or `[`, and otherwise CSV. */
export async function* readFile(
  chunks: AsyncIterable<Uint8Array>,
  { path, encoding, nowMs }: FileOptions,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const name = path === '-' ? 'standard input' : path;
  const { start, textFrom } = await peekText(
    readText(refuseOtherFormats(chunks, path), encoding, name),
    FORMAT_DETECTION_CHARACTERS,
  );
  const first = start.trimStart();
  if (/^(\[|\{\s*"entries"\s*:)/.test(first)) yield* readJsonList(textFrom(0), nowMs, name);
  else if (first.startsWith('{')) yield* readJsonLines(textFrom(0), nowMs);
  else if (first !== '') yield* readCsv(textFrom(0), nowMs, name);
}
