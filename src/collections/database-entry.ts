import type { KeyContent } from '../model/apply-change.js';
import { COLLECTION_VALUE, latin1Of } from '../model/page.js';
import { Collection } from './collection.js';
import type { PageReader } from './page-reader.js';
import { Tree } from './tree.js';
import {
  CHILDLESS_PAGE_PREFIX,
  type LeafValue,
  PageBodyBuilder,
  PageBodyParser,
  type UnwrittenPage,
  varint,
  type WritePage,
} from './tree-node.js';

export interface EntryFields {
  /** Changes with each operation that writes the key. */
  readonly version: number;
  /** Whole Unix milliseconds, or 0 for never. */
  readonly expiresAtMs: number;
  /** The key's place in the order of creation. */
  readonly position: number;
}

/** The type of an entry that holds a string. */
const STRING_TYPE = 0;

/**
 * What one key of an atomic database holds (docs/log-format.md#atomic-databases). Immutable. A string is stored like any
 * value of a tree. A collection is a page with the top of its own tree, so renaming, copying or deleting it touches no
 * element.
 */
export class DatabaseEntry implements EntryFields, UnwrittenPage {
  readonly version: number;
  readonly expiresAtMs: number;
  readonly position: number;
  readonly collection: Collection | undefined;
  readonly #text: string;

  private constructor(fields: EntryFields, collection: Collection | undefined, text: string) {
    this.version = fields.version;
    this.expiresAtMs = fields.expiresAtMs;
    this.position = fields.position;
    this.collection = collection;
    this.#text = text;
  }

  /** `content` must have a value. */
  static of({ value = COLLECTION_VALUE, collection }: Omit<KeyContent, 'stamp'>, fields: EntryFields): DatabaseEntry {
    if (collection instanceof Collection) return new DatabaseEntry(fields, collection, '');
    return new DatabaseEntry(fields, undefined, latin1Of(value, 0, value.length));
  }

  /** Decodes a value of the database's tree. Throws if it is malformed. Hot path. */
  static read(stored: LeafValue, pages: PageReader): DatabaseEntry {
    if (typeof stored === 'string') return DatabaseEntry.#decode(CHILDLESS_PAGE_PREFIX + stored, pages);
    return 'name' in stored ? pages.decoded(stored.name, DatabaseEntry.#decode) : (stored as DatabaseEntry);
  }

  static readonly #decode = (text: string, pages: PageReader): DatabaseEntry => {
    const body = new PageBodyParser(text);
    const type = body.varint();
    const fields = { version: body.varint(), expiresAtMs: body.varint(), position: body.varint() };
    if (type === STRING_TYPE) return new DatabaseEntry(fields, undefined, body.rest());
    return new DatabaseEntry(fields, new Collection(type, new Tree(pages, body.node())), '');
  };

  get content(): KeyContent {
    const { collection, expiresAtMs } = this;
    const value = collection === undefined ? Buffer.from(this.#text, 'latin1') : COLLECTION_VALUE;
    return { value, collection, expiresAtMs, stamp: { counter: this.version, node: 0 } };
  }

  /** The value for the database's tree. */
  get stored(): LeafValue {
    return this.collection === undefined ? this.#encodeFields(STRING_TYPE) + this.#text : this;
  }

  /** The bytes of the collection's elements. They count as bytes of the database's tree. */
  get length(): number {
    return this.collection?.bytes ?? 0;
  }

  get unwrittenBytes(): number {
    return this.collection?.tree.unwrittenBytes ?? 0;
  }

  encode(write: WritePage): string {
    const { type, tree } = this.collection as Collection;
    return new PageBodyBuilder(write).text(this.#encodeFields(type)).node(tree.top).body;
  }

  #encodeFields(type: number): string {
    return varint(type) + varint(this.version) + varint(this.expiresAtMs) + varint(this.position);
  }
}
