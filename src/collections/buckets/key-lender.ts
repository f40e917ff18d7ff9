import { ownCopy } from '@memdb/protocol';
import type { PageNameGenerator } from '../../model/page.js';
import { ByteWriter } from '../byte-writer.js';
import type { Entry } from '../entry.js';
import { PAGE_INLINE_VALUE_BYTES_MAX } from '../limits.js';
import { CHILDLESS_PAGE_PREFIX, type Item, PageBodyBuilder, type TreeNode } from '../tree-node.js';
import type { BucketKeys } from './bucket-keys.js';
import { eachSlot } from './key-listing.js';
import { appendKeyRecord, type PageSink } from './key-record.js';

/** What a thread asks about the keys of an atomic database. */
export type KeyQuestion =
  /** The records of the keys with the hashes `[from, to)`, one after the other. */
  | { readonly kind: 'records'; readonly from: number; readonly to: number }
  /** The record of this key, if it exists. */
  | { readonly kind: 'record'; readonly name: string }
  | {
      readonly kind: 'list';
      readonly cursor: number;
      readonly count: number;
      readonly prefix: string;
      readonly nowMs: number;
    }
  | { readonly kind: 'expired'; readonly nowMs: number; readonly most: number };

export type KeyAnswer = Uint8Array | { readonly names: readonly string[]; readonly next: number };

/**
 * Answers a thread's questions from the proposer's open keys (docs/design/commands.md#long-commands). What has no page yet gets a
 * **lent** one, which the thread must write anew if its result refers to it.
 */
export class KeyLender implements PageSink {
  readonly #names: PageNameGenerator;
  readonly #lent: Map<string, string | TreeNode> = new Map();
  readonly #out: ByteWriter = new ByteWriter();

  constructor(lentNames: PageNameGenerator) {
    this.#names = lentNames;
  }

  answer(keys: BucketKeys, question: KeyQuestion): KeyAnswer {
    if (question.kind === 'list') return keys.list(question.cursor, question.count, question.prefix, question.nowMs);
    if (question.kind === 'expired') return { names: [...keys.expiredNames(question.nowMs, question.most)], next: 0 };
    const out = this.#out;
    const { table } = keys;
    out.clearAndShrink();
    if (question.kind === 'record') this.#append(keys, question.name, keys.find(question.name));
    else
      eachSlot(table, question.from, question.to, (bucket, place) => {
        const { open, openName, record } = table.point(bucket, place);
        if (open !== undefined) this.#append(keys, openName, open);
        else if (record.exists) out.appendRange(record.bytes, record.view, record.at, record.size);
        return true;
      });
    return ownCopy(out.bytes, 0, out.end);
  }

  #append({ hash }: BucketKeys, name: string, entry: Entry): void {
    if (entry.exists)
      appendKeyRecord(this.#out, hash.of(name), name, entry, entry.tree && this.#withNames(entry.tree.top), this);
  }

  write(page: string | TreeNode): string {
    const name = this.#names.next();
    this.#lent.set(name, page);
    return name;
  }

  /** The body of a lent page; undefined for any other. */
  read(name: string): string | undefined {
    const page = this.#lent.get(name);
    return typeof page === 'object' ? new PageBodyBuilder().node(this.#withNames(page)).body : page;
  }

  #withNames(node: TreeNode): TreeNode {
    const copy = node.copyFor(0);
    copy.items = node.items.map((item) => (node.isLeaf ? this.#lentValue(item) : this.#lentChild(item)));
    return copy;
  }

  #lentValue(value: Item): Item {
    if (typeof value !== 'string' || value.length <= PAGE_INLINE_VALUE_BYTES_MAX) return value;
    return { name: this.write(CHILDLESS_PAGE_PREFIX + value), length: value.length };
  }

  #lentChild(child: Item): string {
    return typeof child === 'string' ? child : ((child as TreeNode).name ?? this.write(child as TreeNode));
  }
}
