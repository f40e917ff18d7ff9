import type { Tree } from '../../../collections/tree.js';
import { CHILDLESS_PAGE_PREFIX, PageBodyParser, sized, varint } from '../../../collections/tree-node.js';
import type { ReplyList } from '../collections/reply-list.js';
import type { Words } from '../core/arguments.js';
import type { Reply } from '../core/reply.js';
import { ID_BYTES, type IdKey, idText, keyOfId, ZERO_KEY } from './stream-ids.js';

/** The key of the tree's first entry, which every stream has, so that it outlives its last element. */
const HEADER_KEY = '';
const LOWEST_ENTRY_KEY = keyOfId(1n);

interface Header {
  /** Later ids must exceed it. */
  readonly floor: IdKey;
  /** How many entries were trimmed or deleted. */
  readonly removed: number;
  /** The highest id that XDEL has removed. */
  readonly maxDeleted: IdKey;
}

export function parserOf(value: string): PageBodyParser {
  return new PageBodyParser(CHILDLESS_PAGE_PREFIX + value);
}

/** The fields and values in the stored value of a stream's entry. */
function decodeFields(value: string): string[] {
  const body = parserOf(value);
  const fields: string[] = [];
  for (let left = body.varint(); left > 0; left--) fields.push(body.sized());
  return fields;
}

/** An entry as XRANGE replies it. `size` counts it against the limit of a reply. */
export function entryReply(id: IdKey, fields: Words, size: ReplyList): Reply {
  for (const word of fields) size.addText(word);
  return [idText(id), size.items.splice(0)];
}

/**
 * A stream in a tree (docs/design/log-format.md#collections): a header, the records of its groups, and its entries. Ranks count
 * the entries from 0. Make one for each command.
 */
export class Stream {
  readonly #tree: Tree;
  #count: number | undefined;
  #header: Header | undefined;

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  get exists(): boolean {
    return this.#tree.count !== 0;
  }

  get count(): number {
    this.#count ??= this.#tree.count - this.#tree.rankOf(LOWEST_ENTRY_KEY);
    return this.#count;
  }

  /** The tree's rank of the first entry. */
  get #start(): number {
    return this.#tree.count - this.count;
  }

  get header(): Header {
    if (this.#header === undefined) {
      const body = parserOf(this.#tree.get(HEADER_KEY) ?? '');
      const floor = body.isAtEnd ? ZERO_KEY : body.text(ID_BYTES);
      this.#header = { floor, removed: body.isAtEnd ? 0 : body.varint(), maxDeleted: body.rest() || ZERO_KEY };
    }
    return this.#header;
  }

  /** Creates the stream if it is absent. `floor` must not be below the id of the last entry. */
  setHeader(changes: Partial<Header>): void {
    const { header } = this;
    const { floor = header.floor, removed = header.removed, maxDeleted = header.maxDeleted } = changes;
    this.#header = { floor, removed, maxDeleted };
    this.#tree.put(HEADER_KEY, floor + varint(removed) + (maxDeleted === ZERO_KEY ? '' : maxDeleted));
  }

  /** How many entries it has ever had. */
  get added(): number {
    return this.count + this.header.removed;
  }

  /** 0-0 if it is empty. */
  get firstId(): IdKey {
    return this.#idAt(this.#start);
  }

  /** The highest id that it has ever had. The header has it, unless the last entry does. */
  get lastId(): IdKey {
    const { floor } = this.header;
    const last = this.#tree.lastKey;
    return last?.length === ID_BYTES && last > floor ? last : floor;
  }

  #idAt(rank: number): IdKey {
    let id = ZERO_KEY;
    this.#tree.eachKey(rank, rank + 1, (key) => {
      if (key.length === ID_BYTES) id = key;
    });
    return id;
  }

  /** `id` must be above `lastId`. */
  add(id: IdKey, fields: Words): void {
    // With a whole header from the start, no deletion makes the stream larger, which a full node would refuse.
    if (!this.exists) this.setHeader({});
    let value = varint(fields.length);
    for (const word of fields) value += sized(word);
    this.#tree.put(id, value);
    if (this.#count !== undefined) this.#count++;
  }

  has(id: IdKey): boolean {
    return this.#tree.has(id);
  }

  fieldsOf(id: IdKey): Words | undefined {
    const value = this.#tree.get(id);
    return value === undefined ? undefined : decodeFields(value);
  }

  /** The number of entries below a bound. */
  rankOf(bound: string): number {
    return Math.max(0, this.#tree.rankOf(bound) - this.#start);
  }

  /** Removes the ranks `[from, to)`, and returns their number. */
  cut(from: number, to: number, deleted: IdKey = ZERO_KEY): number {
    if (from >= to) return 0;
    const { count, header } = this;
    this.setHeader({
      floor: to === count ? this.lastId : header.floor,
      removed: header.removed + to - from,
      maxDeleted: deleted > header.maxDeleted ? deleted : header.maxDeleted,
    });
    this.#tree.cut(this.#start + from, this.#start + to);
    this.#count = count - (to - from);
    return to - from;
  }

  /** Visits the ranks `[from, to)`, upwards or, with `isReversed`, downwards. */
  each(from: number, to: number, visit: (id: IdKey, fields: Words) => unknown, isReversed = false): void {
    const start = this.#start;
    this.#tree.each(start + from, start + to, (key, value) => visit(key, decodeFields(value)), isReversed);
  }

  /** The ranks `[from, to)` as XRANGE replies them. */
  list(from: number, to: number, size: ReplyList, isReversed = false): Reply[] {
    const entries: Reply[] = [];
    // An entry has at least two arrays and three words.
    this.#tree.spendOnListing(5 * Math.max(0, Math.min(to, this.count) - from));
    this.each(from, to, (id, fields) => entries.push(entryReply(id, fields, size)), isReversed);
    return entries;
  }
}
