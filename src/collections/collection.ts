import { ROOT_INLINE_REPLY_BYTES_MAX } from '../model/limits.js';
import { type CollectionSummary, SUMMARY_BYTES, summaryText } from '../model/page.js';
import type { PageReader } from './page-reader.js';
import { Tree } from './tree.js';
import { BodyBuilder, BodyText, type StoredValue, TreeNode, varint, type WritePage } from './tree-node.js';

/** A hash, set, sorted set or list. It is never empty, and never changes: a command works on a fork of its tree. */
export class Collection implements CollectionSummary {
  /** A `CollectionType`. */
  readonly type: number;
  readonly tree: Tree;

  constructor(type: number, tree: Tree) {
    this.type = type;
    this.tree = tree;
  }

  get bytes(): number {
    return this.tree.bytes;
  }
}

/** The reply of a remembered operation; empty if it has none. */
export type RememberedReply = string | StoredValue;

/** The value of a serial key that holds a collection, or has held one (docs/log-format.md#collections). */
export interface Root {
  /** Undefined once the key is deleted. */
  readonly collection: Collection | undefined;
  /** One reply for each operation that the key's state remembers; none at all if all are empty. */
  readonly replies: readonly RememberedReply[];
}

const NO_ENTRIES = new TreeNode(true, undefined);

/** Throws if the root is malformed. Hot path. */
export function decodeRoot(text: string, pages: PageReader): Root {
  const body = new BodyText(text);
  const type = body.text(SUMMARY_BYTES).charCodeAt(0);
  const top = body.node();
  const replies: RememberedReply[] = [];
  for (let left = body.varint(); left > 0; left--) replies.push(body.value());
  return { collection: top.count === 0 ? undefined : new Collection(type, new Tree(pages, top)), replies };
}

/** Encodes a root, after it has given each new page to `write`, children before their parents. Hot path. */
export function encodeRoot({ collection, replies }: Root, write: WritePage): string {
  const body = new BodyBuilder(write);
  body.text(summaryText(collection?.type ?? 0, collection?.bytes ?? 0));
  body.node(collection?.tree.top ?? NO_ENTRIES).text(varint(replies.length));
  for (const reply of replies) body.value(reply, ROOT_INLINE_REPLY_BYTES_MAX);
  return body.body;
}
