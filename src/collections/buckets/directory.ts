import type { PageReader } from '../page-reader.js';
import type { PageWriter } from '../page-writer.js';
import { PageBodyBuilder, PageBodyParser, varint } from '../tree-node.js';
import type { Sliced } from '../work.js';
import { Bucket } from './bucket.js';
import { HASH_END } from './name-hash.js';

const BUCKETS_PER_GROUP = 128;

/** The buckets of an atomic database in the order of their hashes. Together they have all hashes (docs/design/log-format.md#buckets). */
export class Directory {
  readonly buckets: Bucket[] = [new Bucket(0, HASH_END, Number.POSITIVE_INFINITY)];
  /** The start of each bucket, so that a search touches no other bucket. */
  readonly #starts: number[] = [0];
  /** The names of the stored groups of buckets, by their bodies. A checkpoint writes only those that have changed. */
  #groups: Map<string, string> = new Map();

  /** Hot path. */
  indexOf(hash: number): number {
    const starts = this.#starts;
    let low = 0;
    for (let high = starts.length; high - low > 1;) {
      const middle = (low + high) >>> 1;
      if (starts[middle] <= hash) low = middle;
      else high = middle;
    }
    return low;
  }

  /** Hot path. */
  of(hash: number): Bucket {
    return this.buckets[this.indexOf(hash)];
  }

  /** Gives the lowest hashes of a bucket, or all of them, to a new one. */
  replaceFront(old: Bucket, front: Bucket): void {
    const at = this.indexOf(old.start);
    if (front.end === old.end) this.buckets[at] = front;
    else {
      old.start = front.end;
      this.buckets.splice(at, 0, front);
      this.#starts.splice(at + 1, 0, old.start);
    }
  }

  /** Gives the hashes of a bucket without keys to a neighbour, if it has one. */
  dissolve(empty: Bucket): void {
    const { buckets } = this;
    if (buckets.length === 1) return;
    const at = this.indexOf(empty.start);
    const neighbour = buckets[at === 0 ? 1 : at - 1];
    neighbour.setRange(Math.min(neighbour.start, empty.start), Math.max(neighbour.end, empty.end));
    buckets.splice(at, 1);
    this.#starts.splice(at || 1, 1);
  }

  /**
   * Reads a base, and returns the page with the top of the tree below its buckets; empty if there is none. `known` gives a bucket
   * that has been read before, by the page that lists its pages.
   */
  *reading(base: string, pages: PageReader, known: ReadonlyMap<string, Bucket> | undefined): Sliced<string> {
    const body = new PageBodyParser(pages.body(base));
    const listed: { readonly page: string; start: number }[] = [];
    for (let left = body.varint(); left > 0; left--) {
      const name = body.name();
      const text = pages.body(name);
      const group = new PageBodyParser(text);
      this.#groups.set(text, name);
      for (const page of group.names()) listed.push({ page, start: group.varint() });
    }
    // A bucket without pages is not stored, and its neighbour has its hashes.
    if (listed.length !== 0) listed[0].start = 0;
    const [tree = ''] = body.names();
    for (const [at, { page, start }] of listed.entries()) {
      const end = listed[at + 1]?.start ?? HASH_END;
      // An index that was built without a tree lacks the deletions.
      const bucket = tree === '' ? known?.get(page) : undefined;
      const isSame = bucket?.start === start && bucket.end === end;
      this.buckets[at] = isSame ? bucket : Bucket.decode(page, pages.body(page), start, end);
      this.#starts[at] = start;
      yield;
    }
    return tree;
  }

  /** Writes a base, and returns its name. `tree` is as `reading` returns it. */
  write(writer: PageWriter, tree: string): string {
    const stored = this.buckets.filter(({ listPage }) => listPage !== '');
    const groups = new Map<string, string>();
    for (let from = 0; from < stored.length; from += BUCKETS_PER_GROUP) {
      const group = new PageBodyBuilder();
      for (const { listPage, start } of stored.slice(from, from + BUCKETS_PER_GROUP))
        group.names(listPage).text(varint(start));
      const { body } = group;
      groups.set(body, this.#groups.get(body) ?? writer.write(body));
    }
    this.#groups = groups;
    return writeBase(writer, [...groups.values()], tree);
  }
}

export function writeBase(writer: PageWriter, groups: readonly string[], tree: string): string {
  return writer.write(new PageBodyBuilder().names(groups.join('') + tree).text(varint(groups.length)).body);
}
