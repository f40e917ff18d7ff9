import { INLINE_STORED_REPLY_BYTES_MAX } from '../model/limits.js';
import { COLLECTION_SUMMARY_BYTES, type CollectionSummary, encodeSummaryAsLatin1 } from '../model/page.js';
import type { PageReader } from './page-reader.js';
import { Tree } from './tree.js';
import {
  type OverflowValueRef,
  PageBodyBuilder,
  PageBodyParser,
  TreeNode,
  varint,
  type WritePage,
} from './tree-node.js';

/**
 * An immutable, non-empty hash, set, sorted set, list, stream or atomic database. A command that writes works on a copy-on-write fork of its
 * tree.
 */
export class Collection implements CollectionSummary {
  /** A `CollectionType` value. */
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

/** The reply to an operation, stored with the key so that a retry gets the same one; empty if none was stored. */
export type ReplyKeptForRetry = string | OverflowValueRef;

/**
 * The stored value of a key that holds a collection, or once held one: the top of its B+tree, and the replies kept for
 * retries (docs/log-format.md#collections).
 */
export interface Root {
  /** The key's collection; undefined once the key is deleted. */
  readonly collection: Collection | undefined;
  /**
   * The stored reply for each operation in the key's deduplication list. An empty array if none of them has a reply.
   */
  readonly replies: readonly ReplyKeptForRetry[];
}

const EMPTY_LEAF = new TreeNode(true, undefined);

/**
 * Decodes the stored value of a collection key: the top of its tree and its stored replies. Throws if it is malformed.
 * Hot path.
 */
export function decodeRoot(text: string, pages: PageReader): Root {
  const body = new PageBodyParser(text);
  const type = body.text(COLLECTION_SUMMARY_BYTES).charCodeAt(0);
  const top = body.node();
  const replies: ReplyKeptForRetry[] = [];
  for (let left = body.varint(); left > 0; left--) replies.push(body.value());
  return { collection: top.count === 0 ? undefined : new Collection(type, new Tree(pages, top)), replies };
}

/**
 * Encodes the stored value of a collection key. First passes each new tree page to `write`, children before their
 * parents. Hot path.
 */
export function encodeRoot({ collection, replies }: Root, write: WritePage): string {
  const body = new PageBodyBuilder(write);
  body.text(encodeSummaryAsLatin1(collection?.type ?? 0, collection?.bytes ?? 0));
  body.node(collection?.tree.top ?? EMPTY_LEAF).text(varint(replies.length));
  for (const reply of replies) body.value(reply, INLINE_STORED_REPLY_BYTES_MAX);
  return body.body;
}
