import { contentHash } from '../../model/content-hash.js';
import { CHILD_COUNT_BYTES, contentsOffset, isLentPage, latin1Of, PagePlace } from '../../model/page.js';
import { type ByteWriter, writeText } from '../byte-writer.js';
import { Entry, STRING_TYPE, StringInPage } from '../entry.js';
import type { PageReader } from '../page-reader.js';
import { Tree } from '../tree.js';
import { CHILDLESS_PAGE_PREFIX, PageBodyBuilder, PageBodyParser, type TreeNode, varint } from '../tree-node.js';

/** The record of one key, as buckets and journals have it (docs/design/log-format.md#buckets). Hot path. */

export const KEY_RECORD_HEAD_BYTES = 28;
/** The offsets of the fields after the checksum. The upper bits of the two numbers hold the kind and the value's length. */
const [HASH, NAME_LENGTH, VERSION, DUE] = [4, 8, 12, 20];
const HIGH_BITS = 21;
const HIGH_MASK: number = 2 ** HIGH_BITS - 1;

/** Beside the types of entries. `topInPage` is added to the type of a tree. */
const Kind = { stringInPage: 65, topInPage: 128, deleted: 255 } as const;
/** A longer string or top node gets a page of its own, so that cleaning does not copy it. */
export const INLINE_BYTES_MAX = 512;

/** Stores a page, and returns its name. */
export interface PageSink {
  write(body: string): string;
}

export function keyRecordBytes(nameLength: number, valueLength: number): number {
  return (KEY_RECORD_HEAD_BYTES + nameLength + valueLength + 3) & ~3;
}

/** About the bytes that a key which exists takes in a checkpoint. */
export function bytesOfKey(name: string, { bytes }: Entry): number {
  return KEY_RECORD_HEAD_BYTES + name.length + bytes;
}

/**
 * Writes the page of a long string or a large top, unless it has one, and returns its name; empty if the record holds it. `top` is
 * that of the entry's tree, and all nodes below it must have names.
 */
export function writeOwnPage(entry: Entry, top: TreeNode | undefined, sink: PageSink): string {
  if ((top?.encodedBytes ?? entry.bytes) <= INLINE_BYTES_MAX) return '';
  if (top !== undefined) return sink.write(new PageBodyBuilder().node(top).body);
  const isStored = entry instanceof StringInPage && !isLentPage(entry.page.name);
  return isStored ? entry.page.name : sink.write(CHILDLESS_PAGE_PREFIX + entry.text);
}

/** Appends the record of a key, and returns the joined names of the pages that it refers to. */
export function appendKeyRecord(
  out: ByteWriter,
  hash: number,
  name: string,
  entry: Entry,
  top: TreeNode | undefined,
  sink: PageSink,
  page: string = writeOwnPage(entry, top, sink),
): string {
  if (top === undefined && page === '') {
    append(out, hash, name, entry, entry.exists ? STRING_TYPE : Kind.deleted, entry.text);
    return '';
  }
  let kind: number = Kind.stringInPage;
  let value: string;
  if (top === undefined) value = new PageBodyBuilder().names(page).text(varint(entry.bytes)).body;
  else {
    const body = new PageBodyBuilder().text(varint(entry.bytes) + varint(entry.expiresAtMs));
    kind = entry.storedType + (page === '' ? 0 : Kind.topInPage);
    value = (page === '' ? body.node(top) : body.names(page)).body;
  }
  append(out, hash, name, entry, kind, value);
  return value.slice(CHILD_COUNT_BYTES, new PageBodyParser(value).offset);
}

function append(out: ByteWriter, hash: number, name: string, entry: Entry, kind: number, value: string): void {
  const size = keyRecordBytes(name.length, value.length);
  const at = out.reserve(size);
  const { bytes, view } = out;
  view.setInt32(at + size - 4, 0, true);
  view.setInt32(at + HASH, hash, true);
  view.setInt32(at + NAME_LENGTH, name.length, true);
  setNumber(view, at + VERSION, entry.version, kind);
  setNumber(view, at + DUE, entry.dueMs, value.length);
  writeText(bytes, at + KEY_RECORD_HEAD_BYTES, name);
  writeText(bytes, at + KEY_RECORD_HEAD_BYTES + name.length, value);
  view.setInt32(at, contentHash(view, at + HASH, at + size), true);
}

function setNumber(view: DataView, at: number, number: number, upper: number): void {
  view.setUint32(at, number >>> 0, true);
  view.setInt32(at + 4, Math.floor(number / 2 ** 32) | (upper << HIGH_BITS), true);
}

/** The hash and the size of the record at which a journal's parser stands. */
export function peekKeyRecord(records: PageBodyParser): { readonly hash: number; readonly size: number } {
  const size = keyRecordBytes(records.wordAhead(NAME_LENGTH), records.wordAhead(DUE + 4) >>> HIGH_BITS);
  return { hash: records.wordAhead(HASH), size };
}

export function isDeletionRecord(records: PageBodyParser): boolean {
  return records.wordAhead(VERSION + 4) >>> HIGH_BITS === Kind.deleted;
}

export function dueMsOfKeyRecord(records: PageBodyParser): number {
  return (records.wordAhead(DUE) >>> 0) + (records.wordAhead(DUE + 4) & HIGH_MASK) * 2 ** 32;
}

/** Reads a record where it lies. */
export class KeyRecord extends PagePlace {
  at = 0;

  get hash(): number {
    return this.view.getInt32(this.at + HASH, true);
  }

  get size(): number {
    return keyRecordBytes(this.#nameLength, this.#valueLength);
  }

  get exists(): boolean {
    return this.#kind !== Kind.deleted;
  }

  get version(): number {
    return this.#numberAt(VERSION);
  }

  /** As `Entry.dueMs`. */
  get dueMs(): number {
    return this.#numberAt(DUE);
  }

  get isTree(): boolean {
    const kind = this.#kind;
    return kind !== STRING_TYPE && kind !== Kind.stringInPage && kind !== Kind.deleted;
  }

  get #kind(): number {
    return this.view.getInt32(this.at + VERSION + 4, true) >>> HIGH_BITS;
  }

  get #nameLength(): number {
    return this.view.getInt32(this.at + NAME_LENGTH, true);
  }

  get #valueLength(): number {
    return this.view.getInt32(this.at + DUE + 4, true) >>> HIGH_BITS;
  }

  get #valueAt(): number {
    return this.at + KEY_RECORD_HEAD_BYTES + this.#nameLength;
  }

  #numberAt(field: number): number {
    const { view, at } = this;
    return view.getUint32(at + field, true) + (view.getInt32(at + field + 4, true) & HIGH_MASK) * 2 ** 32;
  }

  get isIntact(): boolean {
    const { view, at, size } = this;
    const isInside = size >= KEY_RECORD_HEAD_BYTES && at + size <= this.bytes.length;
    return isInside && contentHash(view, at + HASH, at + size) === view.getInt32(at, true);
  }

  get name(): string {
    return latin1Of(this.bytes, this.at + KEY_RECORD_HEAD_BYTES, this.#valueAt);
  }

  hasName(name: string): boolean {
    const { length } = name;
    return length === this.#nameLength && this.beginsWith(name);
  }

  beginsWith(prefix: string): boolean {
    const { bytes } = this;
    const at = this.at + KEY_RECORD_HEAD_BYTES;
    if (prefix.length > this.#nameLength) return false;
    for (let index = 0; index < prefix.length; index++)
      if (bytes[at + index] !== prefix.charCodeAt(index)) return false;
    return true;
  }

  get #hasPages(): boolean {
    const kind = this.#kind;
    return kind !== STRING_TYPE && kind !== Kind.deleted && this.view.getUint16(this.#valueAt, true) !== 0;
  }

  /** The joined names of the pages that it refers to. */
  get pageNames(): string {
    if (!this.#hasPages) return '';
    return latin1Of(this.bytes, this.#valueAt + CHILD_COUNT_BYTES, contentsOffset(this.view, this.#valueAt));
  }

  /** About the bytes in those pages and below them. */
  get pagedBytes(): number {
    return this.#hasPages ? new PageBodyParser(this.#value).varint() : 0;
  }

  get #value(): string {
    const at = this.#valueAt;
    return latin1Of(this.bytes, at, at + this.#valueLength);
  }

  /** Whether the key itself has an expiry, and not only a field. */
  get expires(): boolean {
    if (this.dueMs === 0 || !this.isTree) return this.dueMs !== 0;
    const body = new PageBodyParser(this.#value);
    body.varint();
    return body.varint() !== 0;
  }

  /** The key must exist. Throws if the record is malformed. */
  toEntry(pages: PageReader): Entry {
    const { version, dueMs } = this;
    const kind = this.#kind;
    const entry =
      kind === STRING_TYPE ? Entry.ofString(this.#value, dueMs) : entryOfBody(kind, this.#value, dueMs, pages);
    entry.version = version;
    return entry;
  }
}

function entryOfBody(kind: number, value: string, dueMs: number, pages: PageReader): Entry {
  const body = new PageBodyParser(value);
  const length = body.varint();
  if (kind === Kind.stringInPage) return new StringInPage({ name: body.name(), length }, pages, dueMs);
  const expiresAtMs = body.varint();
  const top = kind < Kind.topInPage ? body.node() : pages.node(body.name());
  return Entry.ofTree(kind % Kind.topInPage, new Tree(pages, top), expiresAtMs);
}
