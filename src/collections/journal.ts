import { PAGE_NAME_BYTES } from '../model/page.js';
import type { ByteWriter } from './byte-writer.js';
import type { RecordRun } from './journal-records.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import type { Tree } from './tree.js';
import { CHILDLESS_PAGE_PREFIX, type LeafValue, malformed, PageBodyBuilder, PageBodyParser } from './tree-node.js';

/** The pages of a journal, and the edits of trees in them (docs/design/log-format.md#journals). */

/** The first byte of a page's contents. The records of a `part` go on in the next page. */
const PageKind = { list: 'L', part: 'P', records: 'R' } as const;
/** The first byte of a record of an atomic database: the letters S, D, E, C, T, N, F, K and X. */
export const DatabaseRecord = {
  string: 0x53,
  deletion: 0x44,
  expiry: 0x45,
  copy: 0x43,
  edits: 0x54,
  creation: 0x4e,
  flush: 0x46,
  key: 0x4b,
  conversion: 0x58,
} as const;
const NAMES_PER_LIST = 8;
const RECORD_BYTES_PER_PAGE_MAX: number = 256 * 1024;
const NO_RECORDS: RecordRun = { start: 0, text: '', held: '', wholeBytes: 0 };

/** Says in which page, and at which offset of its body, a run begins. */
export type OnRunWritten = (run: RecordRun, page: string, offset: number) => void;

/** The pages of a journal as a shallow tree, so that a root names only a few of them. */
export class JournalPages {
  /** The joined names on each level. A name on a level above 0 is that of a list of pages. */
  readonly levels: string[];

  constructor(levels: readonly string[] = []) {
    this.levels = [...levels];
  }

  /** Appends records. Their last page also names the pages `alsoHeld`, which keeps those from being freed. Hot path. */
  append(writer: PageWriter, runs: readonly RecordRun[], alsoHeld: string, onWritten?: OnRunWritten): void {
    if (runs.length === 0 && alsoHeld !== '') this.#appendRun(writer, NO_RECORDS, alsoHeld, undefined);
    for (let at = 0; at < runs.length; at++)
      this.#appendRun(writer, runs[at], at === runs.length - 1 ? alsoHeld : '', onWritten);
  }

  #appendRun(writer: PageWriter, run: RecordRun, alsoHeld: string, onWritten: OnRunWritten | undefined): void {
    const { text } = run;
    const bytesMax = Math.max(run.wholeBytes, Math.min(RECORD_BYTES_PER_PAGE_MAX, writer.pageBytesMax >>> 1));
    for (let at = 0; at === 0 || at < text.length; at += bytesMax) {
      const isLast = text.length - at <= bytesMax;
      const head = isLast
        ? new PageBodyBuilder().names(run.held + alsoHeld).text(PageKind.records).body
        : CHILDLESS_PAGE_PREFIX + PageKind.part;
      const name = writer.write(head + (at === 0 && isLast ? text : text.slice(at, at + bytesMax)));
      if (at === 0) onWritten?.(run, name, head.length);
      this.add(writer, name);
    }
  }

  /** Appends a page of records, or a list of such pages. */
  add(writer: PageWriter, name: string, level = 0): void {
    const names = (this.levels[level] ?? '') + name;
    const isFull = names.length >= NAMES_PER_LIST * PAGE_NAME_BYTES;
    this.levels[level] = isFull ? '' : names;
    if (isFull) this.add(writer, writeList(writer, names), level + 1);
  }
}

export function writeList(writer: PageWriter, names: string): string {
  return writer.write(new PageBodyBuilder().names(names).text(PageKind.list).body);
}

/** One page that stands for all pages of a journal; empty if there are none. */
export function sealJournal(writer: PageWriter, levels: readonly string[]): string {
  const names = levels.toReversed().join('');
  return names === '' ? '' : writeList(writer, names);
}

/** The pages that a root names for its journal, oldest first. */
export function pagesOfJournal(levels: readonly string[]): string[] {
  return new PageBodyParser(new PageBodyBuilder().names(levels.toReversed().join('')).body).names();
}

/** The pages that a journal has got since it was `earlier`; undefined if it has not grown from that. */
export function pagesSince(
  pages: PageReader,
  levels: readonly string[],
  earlier: readonly string[],
): string[] | undefined {
  const last = pagesOfJournal(earlier).pop();
  const [older, newer] = [pagesOfJournal(levels), [] as string[]];
  if (last === undefined) return older;
  for (let name = older.pop(); name !== undefined; name = older.pop()) {
    if (name === last) return newer.reverse();
    const page = new PageBodyParser(pages.body(name));
    if (page.skips(PageKind.list)) older.push(...page.names());
    else newer.push(name);
  }
  return undefined;
}

/** Whole records. `page` is the first that has some of them, and up to its end the parser's offsets are those in its body. */
export interface StoredRun {
  readonly page: string;
  readonly records: PageBodyParser;
}

/** The records in pages of a journal, oldest first. */
export function* readJournal(pages: PageReader, names: readonly string[]): Generator<StoredRun, void> {
  const unread = names.toReversed();
  let [first, parts] = ['', ''];
  for (let name = unread.pop(); name !== undefined; name = unread.pop()) {
    const page = new PageBodyParser(pages.body(name));
    if (page.skips(PageKind.list)) unread.push(...page.names().reverse());
    else if (page.skips(PageKind.part)) {
      first ||= name;
      parts += page.rest();
    } else if (!page.skips(PageKind.records)) malformed();
    else if (first === '') yield { page: name, records: page };
    else {
      const records = new PageBodyParser(CHILDLESS_PAGE_PREFIX + PageKind.part + parts + page.rest());
      records.skips(PageKind.part);
      yield { page: first, records };
      first = parts = '';
    }
  }
}

/** `inPage` is added to one of the first three if the value has a page of its own. */
const Edit = { end: 0, put: 1, insert: 2, replace: 3, cut: 4, inPage: 8 } as const;

/** Hot path. */
export function appendPut(out: ByteWriter, key: string, value: LeafValue, rank: number, replaces: boolean): void {
  const inPage = typeof value === 'string' ? 0 : Edit.inPage;
  if (rank === -1) out.byte(Edit.put + inPage).sized(key);
  else out.byte((replaces ? Edit.replace : Edit.insert) + inPage).varint(rank);
  if (typeof value === 'string') out.sized(value);
  else out.text(value.name).varint(value.length);
}

export function appendCut(out: ByteWriter, from: number, to: number): void {
  out
    .byte(Edit.cut)
    .varint(from)
    .varint(to - from);
}

/** Follows the last edit of a record. */
export function appendEndOfEdits(out: ByteWriter): void {
  out.byte(Edit.end);
}

/** Makes the edits of one record. */
export function replayEdits(records: PageBodyParser, tree: Tree): void {
  tree.mayHaveExpiries ||= undefined;
  for (let code = records.varint(); code !== Edit.end; code = records.varint()) {
    const edit = code & ~Edit.inPage;
    const key = edit === Edit.put ? records.sized() : '';
    const rank = edit === Edit.put ? -1 : records.varint();
    if (code === Edit.cut) tree.cut(rank, rank + records.varint());
    else if (edit < Edit.put || edit > Edit.replace) malformed();
    else {
      const value = code === edit ? records.sized() : { name: records.text(PAGE_NAME_BYTES), length: records.varint() };
      tree.putStored(key, value, rank, edit !== Edit.insert);
    }
  }
}
