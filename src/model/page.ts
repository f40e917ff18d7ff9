/**
 * Pages and roots (docs/design/collections.md). A page is an immutable record with a name that is never used again. A
 * root is the value of a serial state. Both begin with the names of the pages that they refer to, and storage knows
 * nothing else about them:
 *
 *     u16 children · their names · contents
 *
 * A name is the writer's u16 node number and u32 restart count, and a u48 sequence number. The key of a page's record
 * is its name, and the u32 hash of the key for which it was written.
 */
export const PAGE_NAME_BYTES = 12;
export const PAGE_KEY_BYTES: number = PAGE_NAME_BYTES + 4;
export const CHILD_COUNT_BYTES = 2;

/** A page that is not in the log yet. Name and body have one character for each byte. */
export interface Page {
  readonly name: string;
  readonly body: string;
}

/** What a node can say about a collection without reading a page. */
export interface CollectionSummary {
  /** A `CollectionType`. */
  readonly type: number;
  /** The bytes of its elements. */
  readonly bytes: number;
}

/** A root's contents begin with its summary: u8 type, u48 bytes. */
export const SUMMARY_BYTES = 7;

/** The value that stands for a collection where only its presence matters. It is compared by identity. */
export const COLLECTION_VALUE: Uint8Array = new Uint8Array(0);

/** The offset of the contents of the page or root that begins at `start`. Hot path. */
export function contentsOffset(view: DataView, start: number): number {
  return start + CHILD_COUNT_BYTES + view.getUint16(start, true) * PAGE_NAME_BYTES;
}

/** Whether `[start, end)` is long enough for the children that it announces. */
export function isPageBody(view: DataView, start: number, end: number): boolean {
  return end - start >= CHILD_COUNT_BYTES && contentsOffset(view, start) <= end;
}

/** The encoded summary in the root that begins at `start`. */
export function summaryOfRoot(bytes: Uint8Array, view: DataView, start: number): Uint8Array {
  const at = contentsOffset(view, start);
  return bytes.subarray(at, at + SUMMARY_BYTES);
}

export function encodeSummary({ type, bytes }: CollectionSummary): Uint8Array {
  return Buffer.from(summaryText(type, bytes), 'latin1');
}

export function summaryText(type: number, bytes: number): string {
  return String.fromCharCode(type) + littleEndianText(bytes, SUMMARY_BYTES - 1);
}

export function readSummary(view: DataView, at: number): CollectionSummary {
  return { type: view.getUint8(at), bytes: view.getUint32(at + 1, true) + view.getUint16(at + 5, true) * 2 ** 32 };
}

/** Gives the names of the pages that one run of a node writes. */
export class PageNames {
  readonly #writer: string;
  #sequence = 0;

  constructor(node: number, generation: number) {
    this.#writer = littleEndianText(node, 2) + littleEndianText(generation, 4);
  }

  next(): string {
    return this.#writer + littleEndianText(++this.#sequence, 6);
  }
}

/** An unsigned number of up to 48 bits, as `bytes` characters. */
export function littleEndianText(number: number, bytes: number): string {
  const high = Math.floor(number / 2 ** 32);
  const all = String.fromCharCode(
    number & 255,
    (number >>> 8) & 255,
    (number >>> 16) & 255,
    number >>> 24,
    high & 255,
    high >>> 8,
  );
  return bytes === all.length ? all : all.slice(0, bytes);
}

/** The bytes `[start, end)` as text with one character for each. Hot path. */
export function latin1Of(bytes: Uint8Array, start: number, end: number): string {
  return LATIN_1.latin1Slice.call(bytes, start, end);
}

/** Writes such text at `at`. Hot path. */
export function writeLatin1(bytes: Uint8Array, at: number, text: string): void {
  LATIN_1.latin1Write.call(bytes, text, at, text.length);
}

/** What `Buffer`'s `toString` and `write` call. They accept any `Uint8Array`, which saves wrapping it. */
const LATIN_1 = Buffer.prototype as {
  latin1Slice(this: Uint8Array, start: number, end: number): string;
  latin1Write(this: Uint8Array, text: string, at: number, length: number): number;
};
