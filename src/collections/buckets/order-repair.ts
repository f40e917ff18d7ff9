import { contentsOffset, PAGE_NAME_BYTES } from '../../model/page.js';
import type { KeyOrder, Repair } from '../key-order.js';
import { WORK_COSTS } from '../work.js';
import type { Bucket } from './bucket.js';
import { eachSlot, type ListedKeys } from './key-listing.js';
import { KeyRecord } from './key-record.js';
import { type KeyTable, NO_SLOT } from './key-table.js';
import { HASH_END } from './name-hash.js';
import { WORDS_PER_NAME } from './page-list.js';

/** A repair that has fallen so far behind costs more than new trees. */
const REMEMBERED_MAX = 500_000;
const CHECKED_NAME_COST = 400;

/**
 * Fits the trees of earlier keys to those that were opened in their place, from another base or after a lost round
 * (docs/design/ranges.md#atomic-databases). It reads only the pages that the earlier keys did not have.
 *
 * Invariant: a complete tree has each name that is live in `#known` pages, or else in the table once those are undefined, unless its hash
 * is among the `#deleted`.
 */
export class OrderRepair implements Repair {
  readonly #order: KeyOrder;
  readonly #keys: ListedKeys;
  /** The joined names of the first pages of buckets, by that of the very first. */
  #known: Map<string, string> | undefined;
  /** A deletion may have been part of a lost round. */
  readonly #deleted: Set<number>;
  /** The hash up to which the buckets have been read, and the next page of the one there. */
  #cursor = 0;
  #bucket: Bucket | undefined = undefined;
  #page = 0;

  /** `earlier` is the table that the order has followed. Its pages may have been freed. */
  constructor(order: KeyOrder, earlier: KeyTable, keys: ListedKeys) {
    const last = order.repair as OrderRepair | undefined;
    this.#order = order;
    this.#keys = keys;
    this.#deleted = last === undefined ? new Set() : last.#deleted;
    this.#known = last === undefined ? undefined : last.#known;
    if (this.#known !== undefined) return;
    this.#known = new Map();
    for (const bucket of earlier.directory.buckets) this.#noteKnown(bucket);
    for (const changes of [earlier.changes, earlier.frozen])
      for (const hash of changes?.deletions ?? []) this.#deleted.add(hash);
  }

  get isWorthIt(): boolean {
    return this.#deleted.size + (this.#known?.size ?? 0) <= REMEMBERED_MAX;
  }

  onRemoved(name: string): void {
    if (this.#known !== undefined) this.#deleted.add(this.#keys.hash.of(name));
  }

  goOn(fuel: number): boolean {
    const { table } = this.#keys;
    const { work } = table.pages;
    const end = work.spent + fuel;
    while (this.#known !== undefined && work.spent < end) this.#readNextPage(this.#known);
    for (const hash of this.#known === undefined ? this.#deleted : []) {
      if (work.spent >= end) break;
      work.spent += WORK_COSTS.key;
      eachSlot(table, hash, hash + 1, (bucket, place) => {
        if (table.point(bucket, place).exists) this.#order.note(table.name, true);
        return true;
      });
      this.#deleted.delete(hash);
    }
    return this.#known === undefined && this.#deleted.size === 0;
  }

  #noteKnown({ pages: { joined } }: Bucket): void {
    this.#known?.set(joined.slice(0, PAGE_NAME_BYTES), joined);
  }

  /** A checkpoint of this node may replace the bucket between two calls. */
  #readNextPage(known: ReadonlyMap<string, string>): void {
    const { directory, pages } = this.#keys.table;
    const bucket = directory.of(this.#cursor);
    pages.work.spent += WORK_COSTS.lookup;
    if (bucket !== this.#bucket) {
      const { joined } = bucket.pages;
      const first = known.get(joined.slice(0, PAGE_NAME_BYTES)) ?? '';
      this.#bucket = bucket;
      this.#page = joined.startsWith(first) ? first.length / PAGE_NAME_BYTES : 0;
    }
    if (this.#page < bucket.pages.length) this.#checkNamesIn(bucket, this.#page++);
    else {
      this.#noteKnown(bucket);
      this.#cursor = bucket.end;
      if (bucket.end === HASH_END) this.#known = undefined;
    }
  }

  /** A record may be outdated by a later page or by the journal, so the table says whether its key exists. */
  #checkNamesIn({ pages: { words } }: Bucket, page: number): void {
    const { table } = this.#keys;
    const { trees } = this.#order.scopes;
    const record = new KeyRecord();
    table.pages.locate(words, WORDS_PER_NAME * page, record, true);
    for (record.at = contentsOffset(record.view, record.start); record.at < record.end; record.at += record.size) {
      table.pages.work.spent += WORK_COSTS.record;
      if (!trees.some(({ scope }) => record.beginsWith(scope))) continue;
      const { hash, name } = record;
      const bucket = table.directory.of(hash);
      this.#order.note(name, table.slotOf(bucket, table.indexOf(bucket), hash, name) !== NO_SLOT && table.exists);
      table.pages.work.spent += CHECKED_NAME_COST;
    }
  }
}
