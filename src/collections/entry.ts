import { CollectionType } from '@memdb/protocol';
import { earlierExpiry, type FieldTimes } from '../model/field-times.js';
import { type CollectionSummary, latin1Of } from '../model/page.js';
import type { ByteWriter } from './byte-writer.js';
import { countedBytesOf } from './collection.js';
import { Hash } from './hash.js';
import type { PageReader } from './page-reader.js';
import { PagedString } from './paged-string.js';
import type { Tree } from './tree.js';
import type { OverflowValueRef, PageBodyParser } from './tree-node.js';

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
  /** In an atomic database that is a tree: the key's place in the order of creation. */
  position = 0;
  /** The `WorkingSet.generation` that has written it; 0 if it was read from a checkpoint. */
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
    return new Entry(
      type === PAGED_STRING_TYPE ? STRING_TYPE : type,
      '',
      tree,
      countedBytesOf(type, tree.top),
      expiresAtMs,
    );
  }

  /** A collection whose elements no command may use. */
  static ofSummary({ type, bytes }: CollectionSummary, expiresAtMs: number): Entry {
    return new Entry(type, '', undefined, bytes, expiresAtMs);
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

  /** The type as the log has it. */
  get storedType(): number {
    return this.type === STRING_TYPE && this.tree !== undefined ? PAGED_STRING_TYPE : this.type;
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

/** A string that has a page of its own, which is read only when its bytes are needed. */
export class StringInPage extends Entry {
  readonly page: OverflowValueRef;
  readonly #pages: PageReader;

  constructor(page: OverflowValueRef, pages: PageReader, expiresAtMs: number) {
    super(STRING_TYPE, '', undefined, page.length, expiresAtMs);
    this.page = page;
    this.#pages = pages;
  }

  override get text(): string {
    return this.#pages.value(this.page);
  }

  override slice(from: number, to: number): string {
    return this.text.slice(from, to);
  }

  override withExpiry(expiresAtMs: number): Entry {
    return new StringInPage(this.page, this.#pages, expiresAtMs);
  }
}

/** The fields that the journal of an atomic database has for an entry. Hot path. */
export function appendFields(out: ByteWriter, { storedType, version, expiresAtMs, position }: Entry): ByteWriter {
  return out.varint(storedType).varint(version).varint(expiresAtMs).varint(position);
}

/** Reads what `appendFields` has written. `make` reads the rest, and returns the entry. */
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
