import type { Tree } from '../../../collections/tree.js';
import { CHILDLESS_PAGE_PREFIX, PageBodyParser, varint } from '../../../collections/tree-node.js';
import type { Words } from '../arguments.js';
import { RedisError, type Reply } from '../reply.js';
import type { ReplyList } from './reply-list.js';

/** The id of a stream's entry: its milliseconds in the upper 64 bits, and its sequence number in the lower. */
export type StreamId = bigint;

export const SEQUENCE_MAX: bigint = 2n ** 64n - 1n;
export const ID_MAX: StreamId = 2n ** 128n - 1n;
const INVALID_ID_ERROR = 'ERR Invalid stream ID specified as stream command argument';
/** The key of the tree's first entry, which every stream has, so that it outlives its last element. */
const HEADER_KEY = '';
const ID_BUFFER = Buffer.alloc(16);

/** Parses `ms-sequence`, or `ms` with `missingSequence`. Throws RedisError. */
export function parseStreamId(word: string, missingSequence: bigint): StreamId {
  const [, ms, sequence] = /^(\d{1,40})(?:-(\d{1,40}))?$/.exec(word) ?? [];
  if (ms === undefined) throw new RedisError(INVALID_ID_ERROR);
  const [high, low] = [BigInt(ms), sequence === undefined ? missingSequence : BigInt(sequence)];
  if (high > SEQUENCE_MAX || low > SEQUENCE_MAX) throw new RedisError(INVALID_ID_ERROR);
  return (high << 64n) | low;
}

export function streamIdText(id: StreamId): string {
  return `${id >> 64n}-${id & SEQUENCE_MAX}`;
}

function keyOfId(id: StreamId): string {
  ID_BUFFER.writeBigUInt64BE(id >> 64n, 0);
  ID_BUFFER.writeBigUInt64BE(id & SEQUENCE_MAX, 8);
  return ID_BUFFER.toString('latin1');
}

function idOfKey(key: string): StreamId {
  ID_BUFFER.write(key, 'latin1');
  return (ID_BUFFER.readBigUInt64BE(0) << 64n) | ID_BUFFER.readBigUInt64BE(8);
}

/** The fields and values in the stored value of a stream's entry. */
function decodeFields(value: string): string[] {
  const body = new PageBodyParser(CHILDLESS_PAGE_PREFIX + value);
  return Array.from({ length: body.varint() }, () => body.text(body.varint()));
}

/** A stream in a tree (docs/log-format.md#collections). Ranks count its entries from 0. */
export class Stream {
  readonly #tree: Tree;

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  get exists(): boolean {
    return this.#tree.count !== 0;
  }

  get count(): number {
    return Math.max(0, this.#tree.count - 1);
  }

  /** The highest id that the stream has ever had. The header has it, unless the last entry does. */
  get lastId(): StreamId {
    const header = this.#tree.get(HEADER_KEY);
    let last = header ?? '';
    this.#tree.eachKey(this.count, this.count + 1, (key) => {
      if (key > last) last = key;
    });
    return last === '' ? 0n : idOfKey(last);
  }

  /** `id` must be above `lastId`. */
  add(id: StreamId, fields: Words): void {
    if (!this.exists) this.#tree.put(HEADER_KEY, '');
    this.#tree.put(keyOfId(id), varint(fields.length) + fields.map((word) => varint(word.length) + word).join(''));
  }

  /** `id` must not be below that of the last entry. */
  setLastId(id: StreamId): void {
    this.#tree.put(HEADER_KEY, keyOfId(id));
  }

  /** The number of entries whose id is below this one. */
  rankOf(id: StreamId): number {
    return id > ID_MAX || !this.exists ? this.count : this.#tree.rankOf(keyOfId(id)) - 1;
  }

  /** Removes the ranks `[from, to)`, and returns their number. */
  cut(from: number, to: number): number {
    if (from >= to) return 0;
    if (to === this.count) this.setLastId(this.lastId);
    this.#tree.cut(1 + from, 1 + to);
    return to - from;
  }

  /** Visits the ranks `[from, to)`, upwards or, with `isReversed`, downwards. */
  each(from: number, to: number, visit: (id: StreamId, fields: Words) => unknown, isReversed = false): void {
    this.#tree.each(1 + from, 1 + to, (key, value) => visit(idOfKey(key), decodeFields(value)), isReversed);
  }

  /** The ranks `[from, to)` as XRANGE replies them. `size` counts them against the limit of a reply. */
  list(from: number, to: number, size: ReplyList, isReversed = false): Reply[] {
    const entries: Reply[] = [];
    const add = (id: StreamId, fields: Words): void => {
      for (const word of fields) size.addText(word);
      entries.push([streamIdText(id), size.items.splice(0)]);
    };
    this.each(from, to, add, isReversed);
    return entries;
  }
}
