import { CollectionType } from '@memdb/protocol';
import { earlierExpiry, type FieldTimes } from '../model/field-times.js';
import { latin1Of } from '../model/page.js';
import { Hash } from './hash.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import { PagedString } from './paged-string.js';
import { Tree } from './tree.js';
import { CHILDLESS_PAGE_PREFIX, type LeafValue, PageBodyBuilder, PageBodyParser, varint } from './tree-node.js';

/** The type of a key that holds a string. Collections have a `CollectionType`. */
export const STRING_TYPE = 0;
const NO_TYPE = -1;
/** How the log tells a paged string from one that lies in its entry. */
const PAGED_STRING_TYPE = 64;

/** What one key holds. A write makes a new entry, but may change the tree of the last one in place. */
export class Entry {
  readonly type: number;
  readonly #text: string;
  /** The tree of a collection or of a paged string. Undefined too where only the collection's summary has been read. */
  readonly tree: Tree | undefined;
  /** The length of the string, or the bytes in the tree. */
  readonly bytes: number;
  /** Unix milliseconds, or 0 for never. */
  readonly expiresAtMs: number;
  /** Undefined unless it is a hash with a field that expires. */
  readonly fieldTimes: FieldTimes | undefined;

  /** In an atomic database: changes with each operation that writes the key. */
  version = 0;
  /** In an atomic database: the key's place in the order of creation. */
  position = 0;
  /** In an atomic database: the Unix second of its last use; 0 if that was before it was opened. */
  usedSecond = 0;
  /** The `Keys.generation` that has written it; 0 if it was read from the database's tree. */
  generation = 0;

  constructor(type: number, text: string, tree: Tree | undefined, bytes: number, expiresAtMs: number) {
    this.type = type;
    this.#text = text;
    this.tree = tree;
    this.bytes = bytes;
    this.expiresAtMs = expiresAtMs;
    this.fieldTimes = tree !== undefined && type === CollectionType.hash ? new Hash(tree).times : undefined;
  }

  static ofString(text: string, expiresAtMs: number): Entry {
    return new Entry(STRING_TYPE, text, undefined, text.length, expiresAtMs);
  }

  /** A key is deleted with its last element. */
  static ofTree(type: number, tree: Tree, expiresAtMs: number): Entry {
    if (tree.count === 0) return Entry.absent();
    return new Entry(type === PAGED_STRING_TYPE ? STRING_TYPE : type, '', tree, tree.bytes, expiresAtMs);
  }

  static absent(): Entry {
    return new Entry(NO_TYPE, '', undefined, 0, 0);
  }

  get exists(): boolean {
    return this.type !== NO_TYPE;
  }

  /** When the key or its first field expires; 0 for never. */
  get dueMs(): number {
    return this.fieldTimes === undefined ? this.expiresAtMs : earlierExpiry(this.expiresAtMs, this.fieldTimes.firstMs);
  }

  /** Whether the key or its last field has expired. */
  hasEnded(nowMs: number): boolean {
    const endMs = earlierExpiry(this.expiresAtMs, this.fieldTimes?.lastMs ?? 0);
    return endMs !== 0 && endMs <= nowMs;
  }

  /** Undefined unless it is a string in a tree. */
  get paged(): PagedString | undefined {
    return this.tree !== undefined && this.type === STRING_TYPE ? new PagedString(this.tree) : undefined;
  }

  /** A string's value, with one character for each byte. A paged one is read whole. */
  get text(): string {
    const { paged } = this;
    return paged === undefined ? this.#text : paged.read(0, paged.length);
  }

  /** The bytes `[from, to)` of a string that has them. */
  slice(from: number, to: number): string {
    return this.paged?.read(from, to) ?? this.#text.slice(from, to);
  }

  /** Reads the memory that a command will need, and returns a meaningless number. */
  touch(): number {
    const text = this.#text;
    return Number(this.expiresAtMs === 0) + this.generation + (text === '' ? 0 : text.charCodeAt(text.length - 1));
  }

  withExpiry(expiresAtMs: number, tree: Tree | undefined = this.tree): Entry {
    return new Entry(this.type, this.#text, tree, this.bytes, expiresAtMs);
  }
}

/** A long string that stays in the memory where it lies. It is valid only until the commands that it is made for return. */
export class BorrowedString extends Entry {
  readonly #value: Uint8Array;

  constructor(value: Uint8Array, expiresAtMs: number) {
    super(STRING_TYPE, '', undefined, value.length, expiresAtMs);
    this.#value = value;
  }

  override get text(): string {
    return this.slice(0, this.bytes);
  }

  override slice(from: number, to: number): string {
    return latin1Of(this.#value, from, to);
  }

  override withExpiry(expiresAtMs: number): Entry {
    return new BorrowedString(this.#value, expiresAtMs);
  }
}

/** The writes of one operation mostly have the same fields. */
const last = { stored: NO_TYPE, version: 0, expiresAtMs: 0, text: '' };

/** The fields that the tree of an atomic database and its journal have for each entry. Hot path. */
export function encodeFields({ type, tree, version, expiresAtMs, position }: Entry): string {
  const stored = type === STRING_TYPE && tree !== undefined ? PAGED_STRING_TYPE : type;
  if (stored !== last.stored || version !== last.version || expiresAtMs !== last.expiresAtMs) {
    last.stored = stored;
    last.version = version;
    last.expiresAtMs = expiresAtMs;
    last.text = varint(stored) + varint(version) + varint(expiresAtMs);
  }
  return last.text + varint(position);
}

/** Reads what `encodeFields` has written. `make` reads the rest, and returns the entry. Hot path. */
export function decodeFields(body: PageBodyParser, make: (type: number, expiresAtMs: number) => Entry): Entry {
  const type = body.varint();
  const version = body.varint();
  const expiresAtMs = body.varint();
  const position = body.varint();
  const entry = make(type, expiresAtMs);
  entry.version = version;
  entry.position = position;
  return entry;
}

/**
 * The value for the tree of an atomic database (docs/log-format.md#atomic-databases). A collection is a page with the
 * top of its own tree, so renaming, copying or deleting it touches no element. The nodes below must be written.
 */
export function storeEntry(entry: Entry, writer: PageWriter): LeafValue {
  const { tree, bytes } = entry;
  if (tree === undefined) return encodeFields(entry) + entry.text;
  return { name: writer.write(new PageBodyBuilder().text(encodeFields(entry)).node(tree.top).body), length: bytes };
}

/** Reads what `storeEntry` has returned. Throws if it is malformed. Hot path. */
export function loadEntry(stored: LeafValue, pages: PageReader): Entry {
  const body = new PageBodyParser(
    typeof stored === 'string' ? CHILDLESS_PAGE_PREFIX + stored : pages.body(stored.name),
  );
  return decodeFields(body, (type, expiresAtMs) =>
    type === STRING_TYPE
      ? Entry.ofString(body.rest(), expiresAtMs)
      : Entry.ofTree(type, new Tree(pages, body.node()), expiresAtMs),
  );
}
