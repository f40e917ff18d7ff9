import { damaged } from './values.js';

/** The compact encodings that lie within one string of an RDB. Their readers return integers as decimal text. */

const END = 0xff;
/** A count of 16 bits that stands for "too many to tell". */
const UNCOUNTED = 0xffff;

class Cursor {
  readonly #bytes: Buffer;
  readonly #name: string;
  at = 0;

  constructor(bytes: Buffer, name: string) {
    this.#bytes = bytes;
    this.#name = name;
  }

  require(holds: boolean, problem: string): void {
    if (!holds) damaged(`${this.#name} ${problem}`);
  }

  skip(length: number): number {
    this.require(this.at + length <= this.#bytes.length, 'has a length that goes beyond its end');
    this.at += length;
    return this.at - length;
  }

  unsigned(length: number): number {
    return this.#bytes.readUIntLE(this.skip(length), length);
  }

  integer(length: number): string {
    return `${length === 8 ? this.#bytes.readBigInt64LE(this.skip(8)) : this.#bytes.readIntLE(this.skip(length), length)}`;
  }

  text(length: number): string {
    return this.#bytes.toString('latin1', this.skip(length), this.at);
  }

  /** Reads items up to the end marker, which must be the last byte. `read` gets the first byte of each. */
  items(count: number | undefined, read: (first: number) => string): string[] {
    const items: string[] = [];
    for (let first = this.unsigned(1); first !== END; first = this.unsigned(1)) items.push(read(first));
    this.require(this.at === this.#bytes.length, 'ends too early');
    this.require(count === undefined || count === items.length, `claims ${count} items, and has ${items.length}`);
    return items;
  }
}

/**
 * Whether an item of a listpack has a length, such as 16,383, that older servers (Redis 7.4) repeat after it with a
 * leading zero, and newer ones (Redis 8.8, Valkey 9.1) without. Neither reads the other's form.
 */
export function isDisputedLength(length: number): boolean {
  return length > 127 && backLengthBytes(length) !== backLengthBytes(length + 1);
}

/** The number of bytes, of seven bits each, in which a listpack repeats an item's length after it. */
export function backLengthBytes(length: number): number {
  return length < 2 ** 7 ? 1 : length < 2 ** 14 ? 2 : length < 2 ** 21 ? 3 : length < 2 ** 28 ? 4 : 5;
}

export function readListpack(bytes: Buffer): string[] {
  const cursor = new Cursor(bytes, 'a listpack');
  cursor.require(cursor.unsigned(4) === bytes.length, 'does not have the size that it claims');
  const count = cursor.unsigned(2);
  return cursor.items(count === UNCOUNTED ? undefined : count, (first) => {
    const start = cursor.at - 1;
    const item = listpackItem(cursor, first);
    cursor.skip(backLengthBytes(cursor.at - start) + Number(bytes[cursor.at] === 0));
    return item;
  });
}

function listpackItem(cursor: Cursor, first: number): string {
  if (first < 0x80) return `${first}`;
  if (first < 0xc0) return cursor.text(first & 0x3f);
  if (first < 0xe0) return `${((((first & 0x1f) << 8) | cursor.unsigned(1)) << 19) >> 19}`;
  if (first < 0xf0) return cursor.text(((first & 0x0f) << 8) | cursor.unsigned(1));
  if (first === 0xf0) return cursor.text(cursor.unsigned(4));
  cursor.require(first <= 0xf4, `has the unknown encoding ${first}`);
  return cursor.integer([2, 3, 4, 8][first - 0xf1]);
}

const ZIPLIST_INTEGER_BYTES: ReadonlyMap<number, number> = new Map([
  [0xfe, 1],
  [0xc0, 2],
  [0xf0, 3],
  [0xd0, 4],
  [0xe0, 8],
]);

export function readZiplist(bytes: Buffer): string[] {
  const cursor = new Cursor(bytes, 'a ziplist');
  cursor.require(cursor.unsigned(4) === bytes.length, 'does not have the size that it claims');
  cursor.skip(4);
  const count = cursor.unsigned(2);
  return cursor.items(count === UNCOUNTED ? undefined : count, (previousLength) => {
    if (previousLength === 254) cursor.skip(4);
    const first = cursor.unsigned(1);
    if (first < 0x40) return cursor.text(first);
    if (first < 0x80) return cursor.text(((first & 0x3f) << 8) | cursor.unsigned(1));
    if (first < 0xc0) return cursor.text(bytes.readUInt32BE(cursor.skip(4)));
    const length = ZIPLIST_INTEGER_BYTES.get(first);
    if (length !== undefined) return cursor.integer(length);
    cursor.require(first > 0xf0 && first < 0xfe, `has the unknown encoding ${first}`);
    return `${(first & 0x0f) - 1}`;
  });
}

export function readIntset(bytes: Buffer): string[] {
  const cursor = new Cursor(bytes, 'an intset');
  const [width, count] = [cursor.unsigned(4), cursor.unsigned(4)];
  cursor.require(
    [2, 4, 8].includes(width) && 8 + width * count === bytes.length,
    'does not have the size that it claims',
  );
  return Array.from({ length: count }, () => cursor.integer(width));
}

export function readZipmap(bytes: Buffer): string[] {
  const cursor = new Cursor(bytes, 'a zipmap');
  cursor.skip(1);
  let isValue = true;
  return cursor.items(undefined, (first) => {
    isValue = !isValue;
    const length = first === 254 ? cursor.unsigned(4) : first;
    const unused = isValue ? cursor.unsigned(1) : 0;
    const item = cursor.text(length);
    cursor.skip(unused);
    return item;
  });
}
