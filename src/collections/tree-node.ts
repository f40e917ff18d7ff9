import { PAGE_INLINE_VALUE_BYTES_MAX } from '../model/limits.js';
import { CHILD_COUNT_BYTES, littleEndianText, PAGE_NAME_BYTES } from '../model/page.js';

/**
 * The nodes of a collection's tree, and their encoding (docs/log-format.md#collections). All keys, values and encodings
 * are text with one character for each byte, so that they compare like bytes.
 */

/** A value that has a page of its own. */
export interface StoredValue {
  readonly name: string;
  readonly length: number;
}

/** In a leaf a value; in an inner node the name of a child's page, or a child that has no page yet. */
export type Item = string | StoredValue | TreeNode;

/** Stores the body of a new page, and returns its name. */
export type WritePage = (body: string) => string;

/** The body of a page without children begins so. */
export const NO_CHILDREN: string = littleEndianText(0, CHILD_COUNT_BYTES);
/** About the bytes of an inner node's entry beside its key: a name and three numbers. */
const INNER_ENTRY_BYTES: number = PAGE_NAME_BYTES + 7;

export class TreeNode {
  /** The only tree that may change this node; undefined if none may. */
  readonly owner: object | undefined;
  readonly isLeaf: boolean;
  /** In an inner node, the lowest key that each child may have. The first is empty. */
  keys: string[] = [];
  items: Item[] = [];
  /** In an inner node, the entries below each child, and the bytes of their keys and values. */
  counts: number[] = [];
  sizes: number[] = [];
  /** The sums of those; in a leaf, its own entries and their bytes. */
  count = 0;
  size = 0;
  /** About the length of the encoding. */
  encodedBytes = 0;

  constructor(isLeaf: boolean, owner: object | undefined) {
    this.isLeaf = isLeaf;
    this.owner = owner;
  }

  /** A new node with the entries `[from, to)`. */
  slice(from: number, to: number, owner: object): TreeNode {
    const node = new TreeNode(this.isLeaf, owner);
    node.keys = this.keys.slice(from, to);
    node.items = this.items.slice(from, to);
    if (!this.isLeaf) {
      node.counts = this.counts.slice(from, to);
      node.sizes = this.sizes.slice(from, to);
    }
    return node.recount();
  }

  /** Computes the sums anew, after the entries were changed. */
  recount(): this {
    const { keys, items, isLeaf } = this;
    let [count, size, encoded] = [isLeaf ? keys.length : 0, 0, 0];
    for (let at = 0; at < keys.length; at++) {
      if (isLeaf) {
        size += keys[at].length + (items[at] as string | StoredValue).length;
        encoded += leafEntryBytes(keys[at], items[at] as string | StoredValue);
      } else {
        count += this.counts[at];
        size += this.sizes[at];
        encoded += keys[at].length + INNER_ENTRY_BYTES;
      }
    }
    this.count = count;
    this.size = size;
    this.encodedBytes = encoded;
    return this;
  }
}

export function leafEntryBytes(key: string, { length }: string | StoredValue): number {
  return 3 + key.length + (length > PAGE_INLINE_VALUE_BYTES_MAX ? PAGE_NAME_BYTES : length);
}

/** A number in groups of seven bits, the lowest first. */
export function varint(number: number): string {
  if (number < 128) return String.fromCharCode(number);
  return String.fromCharCode(128 + (number % 128)) + varint(Math.floor(number / 128));
}

/** Reads the body of a page or root: its contents, and beside them the names of its children. Throws if it is cut. */
export class BodyText {
  readonly #text: string;
  readonly #namesEnd: number;
  #nameAt: number = CHILD_COUNT_BYTES;
  #at: number;

  constructor(text: string) {
    this.#text = text;
    this.#namesEnd = CHILD_COUNT_BYTES + (text.charCodeAt(0) + 256 * text.charCodeAt(1)) * PAGE_NAME_BYTES;
    this.#at = this.#namesEnd;
  }

  varint(): number {
    let number = 0;
    for (let scale = 1; this.#at < this.#text.length; scale *= 128) {
      const byte = this.#text.charCodeAt(this.#at++);
      number += (byte & 127) * scale;
      if (byte < 128) return number;
    }
    return malformed();
  }

  text(length: number): string {
    this.#at += length;
    return this.#at > this.#text.length ? malformed() : this.#text.substring(this.#at - length, this.#at);
  }

  name(): string {
    this.#nameAt += PAGE_NAME_BYTES;
    return this.#nameAt > this.#namesEnd
      ? malformed()
      : this.#text.substring(this.#nameAt - PAGE_NAME_BYTES, this.#nameAt);
  }

  value(): string | StoredValue {
    const tagged = this.varint();
    return tagged % 2 === 0 ? this.text(tagged / 2) : { name: this.name(), length: (tagged - 1) / 2 };
  }

  node(): TreeNode {
    const tagged = this.varint();
    const node = new TreeNode(tagged % 2 === 0, undefined);
    for (let left = Math.floor(tagged / 2); left > 0; left--) {
      node.keys.push(this.text(this.varint()));
      if (node.isLeaf) node.items.push(this.value());
      else {
        node.items.push(this.name());
        node.counts.push(this.varint());
        node.sizes.push(this.varint());
      }
    }
    return node.recount();
  }
}

function malformed(): never {
  throw new Error('a page of a collection is malformed');
}

/** Builds the body of a page or root. Nodes and long values that have no page yet get one first. */
export class BodyBuilder {
  readonly #write: WritePage;
  #names = '';
  #contents = '';

  constructor(write: WritePage) {
    this.#write = write;
  }

  get body(): string {
    return littleEndianText(this.#names.length / PAGE_NAME_BYTES, CHILD_COUNT_BYTES) + this.#names + this.#contents;
  }

  text(text: string): this {
    this.#contents += text;
    return this;
  }

  value(value: string | StoredValue, inlineBytesMax: number): void {
    if (typeof value === 'string' && value.length <= inlineBytesMax) {
      this.#contents += varint(2 * value.length) + value;
      return;
    }
    this.#names += typeof value === 'string' ? this.#write(NO_CHILDREN + value) : value.name;
    this.#contents += varint(2 * value.length + 1);
  }

  node({ isLeaf, keys, items, counts, sizes }: TreeNode): this {
    this.#contents += varint(2 * keys.length + (isLeaf ? 0 : 1));
    for (let at = 0; at < keys.length; at++) {
      const item = items[at];
      this.#contents += varint(keys[at].length) + keys[at];
      if (isLeaf) this.value(item as string | StoredValue, PAGE_INLINE_VALUE_BYTES_MAX);
      else {
        const write = this.#write;
        this.#names += typeof item === 'string' ? item : write(new BodyBuilder(write).node(item as TreeNode).body);
        this.#contents += varint(counts[at]) + varint(sizes[at]);
      }
    }
    return this;
  }
}
