import { EXPIRED_PER_COMMAND_MAX } from '../limits.js';
import type { PageWriter } from '../page-writer.js';
import { PageBodyBuilder, PageBodyParser, varint } from '../tree-node.js';
import { DueList } from './due-list.js';
import type { HashIndex } from './hash-index.js';
import { PageList } from './page-list.js';

/** The place of a record in a bucket's pages, which is above 0. Its offset in the body is 2 more than a multiple of 4. */
export function storedPlace(page: number, offset: number): number {
  return ((page + 1) << 16) | (offset >>> 2);
}

export const pageOfPlace = (place: number): number => (place >>> 16) - 1;
export const offsetOfPlace = (place: number): number => 4 * (place & 0xffff) + 2;

/** The keys of an atomic database whose hashes are in `[start, end)` (docs/design/atomic-databases.md#buckets). */
export class Bucket {
  start: number;
  end: number;
  /** The pages with its records, oldest first. A later record of a name replaces an earlier one. */
  readonly pages: PageList = new PageList();
  /** The page that lists those; empty if there are none. */
  listPage = '';
  /** The number of live records in the pages, their bytes, and those of the pages that they refer to. */
  count = 0;
  recordBytes = 0;
  pagedBytes = 0;
  /** The bytes that a rewrite would free. */
  deadBytes = 0;
  /** The last erasure during which a checkpoint has left it without a dead record. */
  erasedFor = 0;
  readonly due: DueList;
  /** Has the stored keys and the changed ones. Undefined until the bucket is first used. */
  index: HashIndex | undefined = undefined;
  /** The places of the changes that a replay has found, oldest first. */
  replayed: number[] = [];
  /** Has the bit `Changes.parity` set if those changes may have a key of this bucket. */
  changedIn = 0;

  constructor(start: number, end: number, dueMs: number) {
    this.start = start;
    this.end = end;
    this.due = new DueList(dueMs, EXPIRED_PER_COMMAND_MAX);
  }

  static decode(listPage: string, text: string, start: number, end: number): Bucket {
    const body = new PageBodyParser(text);
    const bucket = new Bucket(start, end, body.varint() || Number.POSITIVE_INFINITY);
    bucket.listPage = listPage;
    bucket.count = body.varint();
    bucket.recordBytes = body.varint();
    bucket.pagedBytes = body.varint();
    bucket.deadBytes = body.varint();
    for (const name of body.names()) bucket.pages.add(name);
    return bucket;
  }

  writeList(writer: PageWriter): void {
    const { firstMs } = this.due;
    const numbers = [
      Number.isFinite(firstMs) ? firstMs : 0,
      this.count,
      this.recordBytes,
      this.pagedBytes,
      this.deadBytes,
    ];
    this.listPage = writer.write(
      new PageBodyBuilder().names(this.pages.joined).text(numbers.map(varint).join('')).body,
    );
  }

  setRange(start: number, end: number): void {
    this.start = start;
    this.end = end;
    this.index?.setRange(start, end);
  }

  /** A number from 1 to 2 for its thresholds. Without it, an even load would make all buckets due in the same checkpoint. */
  get spread(): number {
    return 1 + (Math.imul(this.start, 0x9e3779b1) >>> 0) / 2 ** 32;
  }
}
