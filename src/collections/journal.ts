import { PAGE_NAME_BYTES } from '../model/page.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import type { Tree } from './tree.js';
import { CHILDLESS_PAGE_PREFIX, malformed, PageBodyBuilder, PageBodyParser, sized, varint } from './tree-node.js';

/** The pages of a journal, and the edits of trees in them (docs/log-format.md#journals). */

/** The first byte of a page's contents. The records of a `part` go on in the next page. */
const PageKind = { list: 'L', part: 'P', records: 'R' } as const;
const NAMES_PER_LIST = 8;
const RECORD_BYTES_PER_PAGE_MAX: number = 256 * 1024;

/** The pages of a journal as a shallow tree, so that a root names only a few of them. */
export class JournalPages {
  /** The joined names on each level. A name on a level above 0 is that of a list of pages. */
  readonly levels: string[];

  constructor(levels: readonly string[] = []) {
    this.levels = [...levels];
  }

  /** Appends records. Their last page also names the pages `held`, which keeps those from being freed. Hot path. */
  append(writer: PageWriter, records: string, held: string): void {
    const bytesMax = Math.min(RECORD_BYTES_PER_PAGE_MAX, writer.pageBytesMax >>> 1);
    let at = 0;
    for (; records.length - at > bytesMax; at += bytesMax)
      this.#add(writer, 0, writer.write(CHILDLESS_PAGE_PREFIX + PageKind.part + records.slice(at, at + bytesMax)));
    const last = new PageBodyBuilder().names(held).text(PageKind.records + (at === 0 ? records : records.slice(at)));
    this.#add(writer, 0, writer.write(last.body));
  }

  #add(writer: PageWriter, level: number, name: string): void {
    const names = (this.levels[level] ?? '') + name;
    const isFull = names.length >= NAMES_PER_LIST * PAGE_NAME_BYTES;
    this.levels[level] = isFull ? '' : names;
    if (isFull) this.#add(writer, level + 1, writeList(writer, names));
  }
}

function writeList(writer: PageWriter, names: string): string {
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

/** The records in pages of a journal, oldest first, in runs of whole records. */
export function* readJournal(pages: PageReader, names: readonly string[]): Generator<PageBodyParser, void> {
  const unread = names.toReversed();
  let records = CHILDLESS_PAGE_PREFIX;
  for (let name = unread.pop(); name !== undefined; name = unread.pop()) {
    const page = new PageBodyParser(pages.body(name));
    if (page.skips(PageKind.list)) unread.push(...page.names().reverse());
    else if (page.skips(PageKind.part)) records += page.rest();
    else if (!page.skips(PageKind.records)) malformed();
    else {
      yield records === CHILDLESS_PAGE_PREFIX ? page : new PageBodyParser(records + page.rest());
      records = CHILDLESS_PAGE_PREFIX;
    }
  }
}

const Edit = { end: 0, put: 1, insert: 2, replace: 3, cut: 4 } as const;
const [END, PUT, INSERT, REPLACE, CUT] = Object.values(Edit).map(varint);

/** What follows the last edit of a record. */
export const END_OF_EDITS: string = END;

/** Hot path. */
export function putEdit(key: string, value: string, rank: number, replaces: boolean): string {
  return (rank === -1 ? PUT + sized(key) : (replaces ? REPLACE : INSERT) + varint(rank)) + sized(value);
}

export function cutEdit(from: number, to: number): string {
  return CUT + varint(from) + varint(to - from);
}

/** Makes the edits up to the next `END_OF_EDITS`. */
export function replayEdits(records: PageBodyParser, tree: Tree): void {
  tree.mayHaveExpiries ||= undefined;
  for (let edit = records.varint(); edit !== Edit.end; edit = records.varint()) {
    if (edit === Edit.put) {
      tree.put(records.sized(), records.sized());
      continue;
    }
    const rank = records.varint();
    if (edit === Edit.insert) tree.insertAt(rank, records.sized());
    else if (edit === Edit.replace) tree.replaceAt(rank, records.sized());
    else if (edit === Edit.cut) tree.cut(rank, rank + records.varint());
    else malformed();
  }
}
