import { CHILD_COUNT_BYTES, encodeLittleEndianAsLatin1, PAGE_NAME_BYTES, wordOf } from '../model/page.js';
import { PAGE_INLINE_VALUE_BYTES_MAX } from './limits.js';

/**
 * The nodes of a collection's tree, and their encoding (docs/design/log-format.md#collections). All keys, values and encodings
 * are text with one character for each byte, so that they compare like bytes.
 */

/** A reference to a long value that is stored in a page of its own, rather than inline. */
export interface OverflowValueRef {
  readonly name: string;
  readonly length: number;
}

export type LeafValue = string | OverflowValueRef;

/**
 * What one entry of a B+tree node holds. In a leaf it is a value. In an inner node it is the name (id) of a child's
 * page, or the child itself if that is not written yet.
 */
export type Item = LeafValue | TreeNode;

/** The prefix of the body of a page that refers to no other pages: a child count of zero. */
export const CHILDLESS_PAGE_PREFIX: string = encodeLittleEndianAsLatin1(0, CHILD_COUNT_BYTES);
/** Estimated encoded size of an inner node's entry, without its key: the child's page name and three varints. */
export const INNER_ENTRY_OVERHEAD_BYTES: number = PAGE_NAME_BYTES + 7;

/** Estimated encoded size of the marks of an entry. */
export const MARKS_BYTES = 3;
/** Precedes a node with marks. As a node it would be an inner one without children, which does not exist. */
export const HAS_MARKS = '\x01';

/**
 * What the nodes of a space know about changes (docs/design/changes.md#marks). In a leaf: the version of each entry, and that of the last
 * deletion between it and the entry before. In an inner node: the highest of each below a child.
 */
export interface Marks {
  readonly versions: number[];
  readonly gaps: number[];
}

export class TreeNode {
  /** The `Tree.owner` that created this node and may modify it in place; 0 for a node that was read from a page. */
  readonly owner: number;
  /** The name of its page, once a `PageWriter` has written it. Other nodes may still hold it as their child. */
  name: string | undefined = undefined;
  readonly isLeaf: boolean;
  /** The keys of a leaf's entries. In an inner node, the lowest key that each child may have, the first being empty. */
  keys: string[] = [];
  /** As `SearchedNode` has them. */
  words: number[] | undefined = undefined;
  width = 0;
  items: Item[] = [];
  /**
   * In an inner node, the number of entries in each child's subtree. `sizes` has the bytes of their keys and values.
   */
  counts: number[] = [];
  sizes: number[] = [];
  /** Without them, all marks are 0. */
  marks: Marks | undefined = undefined;
  /** The number of entries in this node's subtree. `size` is the total bytes of their keys and values. */
  count = 0;
  size = 0;
  /** Estimated size of this node when it is encoded as a page. */
  encodedBytes = 0;

  constructor(isLeaf: boolean, owner: number) {
    this.isLeaf = isLeaf;
    this.owner = owner;
  }

  /** Its marks, which it gets now if it has none. */
  marked(): Marks {
    if (this.marks === undefined) {
      this.marks = { versions: this.keys.map(() => 0), gaps: this.keys.map(() => 0) };
      this.encodedBytes += MARKS_BYTES * this.keys.length;
    }
    return this.marks;
  }

  /** Returns a new node with this node's entries at the indexes `[from, to)`. */
  slice(from: number, to: number, owner: number): TreeNode {
    const node = new TreeNode(this.isLeaf, owner);
    node.keys = this.keys.slice(from, to);
    node.items = this.items.slice(from, to);
    node.marks = this.marks && { versions: this.marks.versions.slice(from, to), gaps: this.marks.gaps.slice(from, to) };
    if (!this.isLeaf) {
      node.counts = this.counts.slice(from, to);
      node.sizes = this.sizes.slice(from, to);
    }
    return node.recomputeTotals();
  }

  /** A copy that `owner` may change. Hot path. */
  copyFor(owner: number): TreeNode {
    const node = new TreeNode(this.isLeaf, owner);
    node.keys = this.keys.slice();
    node.words = this.words?.slice();
    node.width = this.width;
    node.items = this.items.slice();
    node.marks = this.marks && { versions: this.marks.versions.slice(), gaps: this.marks.gaps.slice() };
    if (!this.isLeaf) {
      node.counts = this.counts.slice();
      node.sizes = this.sizes.slice();
    }
    node.count = this.count;
    node.size = this.size;
    node.encodedBytes = this.encodedBytes;
    return node;
  }

  /** Recomputes the node's entry count and sizes after its entries were modified. */
  recomputeTotals(): this {
    const { keys, items, isLeaf } = this;
    let count = isLeaf ? keys.length : 0;
    let size = 0;
    let encoded = this.marks === undefined ? 0 : MARKS_BYTES * keys.length;
    for (let at = 0; at < keys.length; at++) {
      if (isLeaf) {
        size += keys[at].length + (items[at] as LeafValue).length;
        encoded += leafEntryBytes(keys[at], items[at] as LeafValue);
      } else {
        count += this.counts[at];
        size += this.sizes[at];
        encoded += keys[at].length + INNER_ENTRY_OVERHEAD_BYTES;
      }
    }
    this.count = count;
    this.size = size;
    this.encodedBytes = encoded;
    return this;
  }
}

export function leafEntryBytes(key: string, value: LeafValue): number {
  const isInline = typeof value === 'string' && value.length <= PAGE_INLINE_VALUE_BYTES_MAX;
  return 3 + key.length + (isInline ? value.length : PAGE_NAME_BYTES);
}

/** The shortest prefix of `key` that sorts after `before`, for use as the separator between two leaves. */
export function shortestSeparatorKey(before: string, key: string): string {
  let same = 0;
  while (same < before.length && before.charCodeAt(same) === key.charCodeAt(same)) same++;
  return key.slice(0, same + 1);
}

/** A separator that is a prefix of `first`, the lowest key behind it now. It is no longer than the one that it replaces. */
export function renewedSeparatorKey(separator: string, first: string): string {
  return first.startsWith(separator) ? separator : shortestSeparatorKey(separator, first);
}

/** Encodes a number as a varint (seven bits per character, the lowest first). */
export function varint(number: number): string {
  if (number < 128) return String.fromCharCode(number);
  if (number < 2 ** 14) return String.fromCharCode(128 | (number & 127), number >>> 7);
  if (number >= 2 ** 28) {
    const high = Math.floor(number / 2 ** 28);
    const low = number - high * 2 ** 28;
    return (
      String.fromCharCode(
        128 | (low & 127),
        128 | ((low >>> 7) & 127),
        128 | ((low >>> 14) & 127),
        128 | (low >>> 21),
      ) + varint(high)
    );
  }
  const first = 128 | (number & 127);
  const second = 128 | ((number >>> 7) & 127);
  if (number < 2 ** 21) return String.fromCharCode(first, second, number >>> 14);
  return String.fromCharCode(first, second, 128 | ((number >>> 14) & 127), number >>> 21);
}

/**
 * Parses an encoded tree page or root, which holds the names of its child pages and then its contents. Throws if it is
 * truncated.
 */
export class PageBodyParser {
  readonly #text: string;
  readonly #namesEnd: number;
  #nameAt: number = CHILD_COUNT_BYTES;
  #at: number;

  /** Without `hasNames`, the text is only the contents. */
  constructor(text: string, hasNames = true) {
    this.#text = text;
    this.#namesEnd = hasNames
      ? CHILD_COUNT_BYTES + (text.charCodeAt(0) + 256 * text.charCodeAt(1)) * PAGE_NAME_BYTES
      : 0;
    this.#at = this.#namesEnd;
  }

  /** Where the contents go on. */
  get offset(): number {
    return this.#at;
  }

  /** The little-endian word so many bytes after `offset`. */
  wordAhead(distance: number): number {
    const text = this.#text;
    const at = this.#at + distance;
    if (at + 4 > text.length) malformed();
    return wordOf(text, at);
  }

  skip(length: number): void {
    this.#at += length;
    if (this.#at > this.#text.length) malformed();
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#text.length;
  }

  /** Skips `text` if it comes next. */
  skips(text: string): boolean {
    if (!this.#text.startsWith(text, this.#at)) return false;
    this.#at += text.length;
    return true;
  }

  /** A text after its length. */
  sized(): string {
    return this.text(this.varint());
  }

  /** The names that have not been read yet. */
  names(): string[] {
    const names: string[] = [];
    while (this.#nameAt < this.#namesEnd) names.push(this.name());
    return names;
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

  rest(): string {
    return this.text(this.#text.length - this.#at);
  }

  /** The next name, or several joined. */
  name(count = 1): string {
    const from = this.#nameAt;
    this.#nameAt += count * PAGE_NAME_BYTES;
    return this.#nameAt > this.#namesEnd ? malformed() : this.#text.substring(from, this.#nameAt);
  }

  value(): string | OverflowValueRef {
    const tagged = this.varint();
    return tagged % 2 === 0 ? this.text(tagged / 2) : { name: this.name(), length: (tagged - 1) / 2 };
  }

  node(): TreeNode {
    const hasMarks = this.skips(HAS_MARKS);
    const tagged = this.varint();
    const node = new TreeNode(tagged % 2 === 0, 0);
    const marks = hasMarks ? node.marked() : undefined;
    for (let left = Math.floor(tagged / 2); left > 0; left--) {
      node.keys.push(this.sized());
      if (node.isLeaf) node.items.push(this.value());
      else {
        node.items.push(this.name());
        node.counts.push(this.varint());
        node.sizes.push(this.varint());
      }
      if (marks === undefined) continue;
      const version = this.varint();
      marks.versions.push(Math.floor(version / 2));
      marks.gaps.push(version % 2 === 0 ? 0 : this.varint());
    }
    return node.recomputeTotals();
  }
}

export function malformed(): never {
  throw new Error('a page of a collection is malformed');
}

/** A text after its length. Hot path. */
export function sized(text: string): string {
  return varint(text.length) + text;
}

/** Encodes a page or root. All pages that it refers to must have their names. */
export class PageBodyBuilder {
  #names = '';
  #contents = '';

  get body(): string {
    return (
      encodeLittleEndianAsLatin1(this.#names.length / PAGE_NAME_BYTES, CHILD_COUNT_BYTES) + this.#names + this.#contents
    );
  }

  /** Adds one name, or several that are joined. */
  names(names: string): this {
    this.#names += names;
    return this;
  }

  text(text: string): this {
    this.#contents += text;
    return this;
  }

  value(value: LeafValue): void {
    if (typeof value === 'string') this.#contents += varint(2 * value.length) + value;
    else this.names(value.name).text(varint(2 * value.length + 1));
  }

  node({ isLeaf, keys, items, counts, sizes, marks }: TreeNode): this {
    if (marks !== undefined) this.#contents += HAS_MARKS;
    this.#contents += varint(2 * keys.length + (isLeaf ? 0 : 1));
    for (let at = 0; at < keys.length; at++) {
      this.#contents += sized(keys[at]);
      if (isLeaf) this.value(items[at] as LeafValue);
      else this.names(items[at] as string).text(varint(counts[at]) + varint(sizes[at]));
      if (marks === undefined) continue;
      const gap = marks.gaps[at];
      this.#contents += gap === 0 ? varint(2 * marks.versions[at]) : varint(2 * marks.versions[at] + 1) + varint(gap);
    }
    return this;
  }
}
