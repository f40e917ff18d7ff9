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

/** A B+tree page of a collection that is not in the log yet. Its name (id) and body are Latin-1 strings of bytes. */
export interface Page {
  readonly name: string;
  readonly body: string;
}

/** The type and size of a collection, which are known without reading any of its pages. */
export interface CollectionSummary {
  /** Whether the collection is a hash, set, sorted set or list, as a `CollectionType` value. */
  readonly type: number;
  /** Total size of the collection's elements, in bytes. */
  readonly bytes: number;
}

/**
 * Encoded size of a collection's summary (u8 type, u48 size in bytes), with which the contents of its tree root begin.
 */
export const COLLECTION_SUMMARY_BYTES = 7;

/**
 * Placeholder for the value of a key that holds a collection, for code that only checks presence. Compare it by
 * identity.
 */
export const COLLECTION_VALUE: Uint8Array = new Uint8Array(0);

/** Offset of the contents of the tree page or root at `start`, which follow the list of its child pages. Hot path. */
export function contentsOffset(view: DataView, start: number): number {
  return start + CHILD_COUNT_BYTES + view.getUint16(start, true) * PAGE_NAME_BYTES;
}

/** Whether the page body `[start, end)` is long enough for the number of child page names that it declares. */
export function isWellFormedPageBody(view: DataView, start: number, end: number): boolean {
  return end - start >= CHILD_COUNT_BYTES && contentsOffset(view, start) <= end;
}

/** Returns the encoded type and size of a collection, from its tree root at `start`. */
export function collectionSummaryOfRoot(bytes: Uint8Array, view: DataView, start: number): Uint8Array {
  const at = contentsOffset(view, start);
  return bytes.subarray(at, at + COLLECTION_SUMMARY_BYTES);
}

export function encodeCollectionSummary({ type, bytes }: CollectionSummary): Uint8Array {
  return Buffer.from(encodeSummaryAsLatin1(type, bytes), 'latin1');
}

export function encodeSummaryAsLatin1(type: number, bytes: number): string {
  return String.fromCharCode(type) + encodeLittleEndianAsLatin1(bytes, COLLECTION_SUMMARY_BYTES - 1);
}

export function readSummary(view: DataView, at: number): CollectionSummary {
  return { type: view.getUint8(at), bytes: view.getUint32(at + 1, true) + view.getUint16(at + 5, true) * 2 ** 32 };
}

/**
 * Generates unique names (ids) for new collection pages, from the node number, its restart count and a sequence number.
 */
export class PageNameGenerator {
  readonly #writer: string;
  #sequence = 0;

  constructor(node: number, generation: number) {
    this.#writer = encodeLittleEndianAsLatin1(node, 2) + encodeLittleEndianAsLatin1(generation, 4);
  }

  next(): string {
    return pageName(this.#writer, ++this.#sequence);
  }

  /** Sets names aside for another thread: those of the sequence numbers from `first` on. */
  reserve(count: number): { readonly writer: string; readonly first: number } {
    this.#sequence += count;
    return { writer: this.#writer, first: this.#sequence - count + 1 };
  }
}

/** No node has the number 0. So this is the writer of pages that a proposer only lends to a thread, and never logs. */
export const LENDER: number = 0;

export function isLentPage(name: string): boolean {
  return name.charCodeAt(0) === LENDER && name.charCodeAt(1) === LENDER;
}

/** Hot path. */
export function pageName(writer: string, sequence: number): string {
  return writer + encodeLittleEndianAsLatin1(sequence, 6);
}

/** Encodes an unsigned number of up to 48 bits as a little-endian Latin-1 string of `bytes` characters. */
export function encodeLittleEndianAsLatin1(number: number, bytes: number): string {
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

/** The little-endian 32-bit word at an offset of a Latin-1 string, such as a third of a page's name. Hot path. */
export function wordOf(text: string, at: number): number {
  return (
    text.charCodeAt(at) |
    (text.charCodeAt(at + 1) << 8) |
    (text.charCodeAt(at + 2) << 16) |
    (text.charCodeAt(at + 3) << 24)
  );
}

/** Where the body of a page lies in memory. It stays there only until the event loop's turn ends. */
export class PagePlace {
  bytes: Uint8Array = new Uint8Array(0);
  view: DataView = new DataView(this.bytes.buffer);
  start = 0;
  /** Known only for a page that has been verified. */
  end = 0;
}

/** Converts `bytes[start, end)` to a Latin-1 string. Hot path. */
export function latin1Of(bytes: Uint8Array, start: number, end: number): string {
  return BUFFER_LATIN1_METHODS.latin1Slice.call(bytes, start, end);
}

/** Writes a Latin-1 string into `bytes` at offset `at`, one byte per character. Hot path. */
export function writeLatin1(bytes: Uint8Array, at: number, text: string): void {
  BUFFER_LATIN1_METHODS.latin1Write.call(bytes, text, at, text.length);
}

/**
 * The internal Latin-1 methods behind `Buffer`'s `toString` and `write`. They accept any `Uint8Array`, so none needs
 * wrapping in a `Buffer`.
 */
const BUFFER_LATIN1_METHODS = Buffer.prototype as {
  latin1Slice(this: Uint8Array, start: number, end: number): string;
  latin1Write(this: Uint8Array, text: string, at: number, length: number): number;
};
