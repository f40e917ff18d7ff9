import { CHILD_COUNT_BYTES, contentsOffset, latin1Of, PAGE_NAME_BYTES, PagePlace, wordOf } from '../model/page.js';
import type { Span } from '../model/span.js';
import { ByteWriter } from './byte-writer.js';
import { HAS_MARKS, type LeafValue, malformed } from './tree-node.js';

/** Points `place` at the verified body of the page whose name is the three words from `words[0]` on. False if it is not there. */
export type LocatePage = (words: Int32Array, place: PagePlace) => boolean;

const HAS_MARKS_BYTE = HAS_MARKS.charCodeAt(0);

/**
 * Searches the nodes of a tree where they are stored, and decodes none of them. It reads what `PageBodyBuilder` has written
 * (docs/design/log-format.md#collections). Its place holds only until the next page is stored or freed. Hot path.
 */
export class StoredSearch {
  /** The key that `find` looks for. */
  readonly sought: ByteWriter = new ByteWriter();
  /** The root or page that is being read, and the offset of its next byte. */
  readonly place: PagePlace = new PagePlace();
  at = 0;
  /** Of the entry that `find` has found: its version mark, and the length of its value. */
  mark = 0;
  length = 0;
  /** Which of the leaf's pages has that value; -1 if the value is at `at`. */
  #valuePage = -1;
  readonly #name: Int32Array = new Int32Array(3);
  readonly #locate: LocatePage;

  constructor(locate: LocatePage) {
    this.#locate = locate;
  }

  /** Goes to an offset in a verified root. */
  enterRoot({ bytes, view, start, length }: Span, at: number): void {
    const { place } = this;
    place.bytes = bytes;
    place.view = view;
    place.start = start;
    place.end = start + length;
    this.at = at;
  }

  /** Goes to the contents of a page. False if it cannot be located. */
  enterPage(name: string): boolean {
    for (let word = 0; word < 3; word++) this.#name[word] = wordOf(name, 4 * word);
    return this.#enterNamed();
  }

  #enterChild(index: number): boolean {
    const at = this.#nameOffsetOf(index);
    for (let word = 0; word < 3; word++) this.#name[word] = this.place.view.getInt32(at + 4 * word, true);
    return this.#enterNamed();
  }

  #nameOffsetOf(index: number): number {
    const { view, start } = this.place;
    return index >= 0 && index < view.getUint16(start, true)
      ? start + CHILD_COUNT_BYTES + index * PAGE_NAME_BYTES
      : malformed();
  }

  #enterNamed(): boolean {
    const { place } = this;
    if (!this.#locate(this.#name, place)) return false;
    this.at = contentsOffset(place.view, place.start);
    return true;
  }

  /** Whether the node at `at` is a leaf. */
  get isAtLeaf(): boolean {
    const { bytes } = this.place;
    return (bytes[bytes[this.at] === HAS_MARKS_BYTE ? this.at + 1 : this.at] & 1) === 0;
  }

  /** Whether the tree below the node at `at` has the sought key. Undefined if one of its pages cannot be located. */
  find(): boolean | undefined {
    for (;;) {
      const hasMarks = this.place.bytes[this.at] === HAS_MARKS_BYTE;
      if (hasMarks) this.at++;
      const tagged = this.varint();
      if ((tagged & 1) === 0) return this.#findInLeaf(tagged >>> 1, hasMarks);
      let children = 0;
      for (; children < tagged >>> 1 && this.#comparedKey() <= 0; children++) {
        this.varint();
        this.varint();
        if (hasMarks) this.#versionMark();
      }
      if (!this.#enterChild(children - 1)) return undefined;
    }
  }

  #findInLeaf(count: number, hasMarks: boolean): boolean {
    for (let left = count, pages = 0; left > 0; left--) {
      const order = this.#comparedKey();
      if (order > 0) return false;
      const tagged = this.varint();
      const isInline = (tagged & 1) === 0;
      const valueAt = this.at;
      if (isInline) this.#skip(tagged >>> 1);
      const mark = hasMarks ? this.#versionMark() : 0;
      if (order === 0) {
        this.mark = mark;
        this.length = Math.floor(tagged / 2);
        this.#valuePage = isInline ? -1 : pages;
        this.at = valueAt;
        return true;
      }
      if (!isInline) pages++;
    }
    return false;
  }

  /** The value that `find` has found. */
  get value(): LeafValue {
    const { place, at, length } = this;
    if (this.#valuePage === -1) return latin1Of(place.bytes, at, at + length);
    const nameAt = this.#nameOffsetOf(this.#valuePage);
    return { name: latin1Of(place.bytes, nameAt, nameAt + PAGE_NAME_BYTES), length };
  }

  /** Goes to the value that `find` has found, and returns where it ends; -1 if its page cannot be located. */
  enterValue(): number {
    if (this.#valuePage === -1) return this.at + this.length;
    return this.#enterChild(this.#valuePage) ? this.place.end : -1;
  }

  /** Passes a key, and returns how it compares with the sought one. */
  #comparedKey(): number {
    const length = this.varint();
    const { bytes } = this.place;
    const { bytes: sought, end } = this.sought;
    const from = this.at;
    this.#skip(length);
    for (let at = 0, shared = length < end ? length : end; at < shared; at++)
      if (bytes[from + at] !== sought[at]) return bytes[from + at] - sought[at];
    return length - end;
  }

  /** Passes the marks of an entry. */
  #versionMark(): number {
    const hasGapMark = (this.place.bytes[this.at] & 1) === 1;
    const tagged = this.varint();
    if (hasGapMark) this.varint();
    return Math.floor(tagged / 2);
  }

  varint(): number {
    const { bytes, end } = this.place;
    let { at } = this;
    let byte = bytes[at++];
    let number = byte & 127;
    for (let scale = 128; byte >= 128; scale *= 128) {
      byte = bytes[at++];
      number += (byte & 127) * scale;
    }
    this.at = at;
    return at > end ? malformed() : number;
  }

  #skip(length: number): void {
    this.at += length;
    if (this.at > this.place.end) malformed();
  }
}
