import { RESTORE_MARKER } from '../model/database-prefix.js';
import type { DatabaseFacts } from './collection.js';
import { type Entry, loadEntry, storeEntry } from './entry.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import { NUMBER_BYTES, sortableNumber, sortableNumberAt } from './sortable-number.js';
import { Tree } from './tree.js';
import type { TreeNode } from './tree-node.js';
import { type Sliced, sorted } from './work.js';

/**
 * The first characters of the tree's three ranges, in their order: keys by the order of their creation, keys by their
 * expiry, and the keys themselves with their contents.
 */
const [BY_CREATION, BY_EXPIRY, BY_NAME] = ['c', 'e', 'k'];
/** About the length of `encodeFields`. */
const FIELDS_BYTES = 12;

/** About the bytes that a key adds to the tree. Hot path. */
export function bytesInTree(name: string, entry: Entry | undefined): number {
  if (entry?.exists !== true) return 0;
  const indexBytes = (entry.dueMs === 0 ? 1 : 2) * (1 + NUMBER_BYTES + name.length);
  return indexBytes + 1 + name.length + entry.bytes + (entry.tree === undefined ? FIELDS_BYTES : 0);
}

/** The keys of an atomic database as its last checkpoint has written them (docs/log-format.md#atomic-databases). */
export class DatabaseTree {
  readonly #pages: PageReader;
  readonly #tree: Tree;

  constructor(pages: PageReader, top?: TreeNode) {
    this.#pages = pages;
    this.#tree = new Tree(pages, top);
  }

  get top(): TreeNode {
    return this.#tree.top;
  }

  get count(): number {
    return this.#tree.rankOf(BY_EXPIRY);
  }

  get facts(): DatabaseFacts {
    const keys = this.count;
    const nextPosition = keys === 0 ? 1 : numberAt(this.#tree.entryAt(keys - 1)[0]) + 1;
    let dueMs = 0;
    this.eachExpiry(0, (atMs) => {
      dueMs = atMs;
      return false;
    });
    const isRestoring = this.#tree.has(BY_NAME + RESTORE_MARKER);
    const expiring = this.#tree.count - 2 * keys;
    return { keys, expiring, dueMs, isRestoring, nextPosition, treeEndPosition: nextPosition };
  }

  /** Hot path. */
  get(name: string): Entry | undefined {
    const stored = this.#tree.count === 0 ? undefined : this.#tree.storedValueOf(BY_NAME + name);
    return stored === undefined ? undefined : loadEntry(stored, this.#pages);
  }

  /** Visits the keys with an expiry, the earliest first, from the one with that index on, until `visit` returns false. */
  eachExpiry(index: number, visit: (atMs: number, name: string) => unknown): void {
    const tree = this.#tree;
    const visitKey = (key: string): unknown =>
      key[0] === BY_EXPIRY && visit(numberAt(key), key.slice(1 + NUMBER_BYTES));
    tree.eachKey(this.count + index, tree.count, visitKey);
  }

  /** Visits the names that begin with `prefix`, in order. */
  eachName(prefix: string, visit: (name: string) => void): void {
    const tree = this.#tree;
    const start = BY_NAME + prefix;
    tree.eachKey(tree.rankOf(start), tree.count, (key) => key.startsWith(start) && visit(key.slice(1)));
  }

  /** Visits the keys that were created before `position`, the newest first, until `visit` returns false. */
  eachCreatedBefore(position: number, visit: (position: number, name: string) => unknown): void {
    const to = this.#tree.rankOf(BY_CREATION + sortableNumber(position));
    this.#tree.each(0, to, (key, name) => visit(numberAt(key), name), true);
  }

  /** The position and name of the key with an index below `count` in the order of creation. */
  createdAt(index: number): readonly [position: number, name: string] {
    const [key, name] = this.#tree.entryAt(index);
    return [numberAt(key), name];
  }

  /**
   * Writes a tree in which the keys `names` have the entries that `entryOf` returns; it leaves a key alone for undefined.
   * The changes are made in the tree's order, so that each page is written about once, whenever `unwrittenBytesMax` have
   * changed.
   */
  *writingWith(
    names: readonly string[],
    entryOf: (name: string) => Entry | undefined,
    writer: PageWriter,
    unwrittenBytesMax: number,
  ): Sliced<DatabaseTree> {
    const { work } = this.#pages;
    const tree = this.#tree.fork();
    /** The changes of the first two ranges. */
    const byNumber: string[] = [];
    let writtenBytes = 0;
    const writing = (): Sliced<void> => {
      writtenBytes = tree.changedBytes;
      return writer.writingBelow(tree.freeze());
    };
    let last: string | undefined;
    for (const name of yield* sorted(names, work)) {
      const entry = name === last ? undefined : entryOf(name);
      last = name;
      if (entry === undefined) continue;
      if (entry.tree !== undefined) yield* writer.writingBelow(entry.tree.top);
      const old = tree.swap(BY_NAME + name, entry.exists ? storeEntry(entry, writer) : undefined);
      addChangesByNumber(byNumber, name, old === undefined ? undefined : loadEntry(old, this.#pages), entry);
      if (tree.changedBytes - writtenBytes > unwrittenBytesMax) yield* writing();
      yield;
    }
    for (const change of yield* sorted(byNumber, work)) {
      applyChangeByNumber(tree, change);
      if (tree.changedBytes - writtenBytes > unwrittenBytesMax) yield* writing();
      yield;
    }
    yield* writing();
    return new DatabaseTree(this.#pages, tree.top);
  }
}

/** A change is the range and number of its key, a mark, and the name. So a position is given up before it is taken. */
const [REMOVES, ADDS] = ['0', '1'];

function addChangesByNumber(changes: string[], name: string, old: Entry | undefined, entry: Entry): void {
  const compare = (range: string, before: number, after: number): void => {
    if (before === after) return;
    if (before !== 0) changes.push(range + sortableNumber(before) + REMOVES + name);
    if (after !== 0) changes.push(range + sortableNumber(after) + ADDS + name);
  };
  compare(BY_CREATION, old?.position ?? 0, entry.position);
  compare(BY_EXPIRY, old?.dueMs ?? 0, entry.dueMs);
}

function applyChangeByNumber(tree: Tree, change: string): void {
  const start = change.slice(0, 1 + NUMBER_BYTES);
  const name = change.slice(2 + NUMBER_BYTES);
  const [key, value] = change[0] === BY_CREATION ? [start, name] : [start + name, ''];
  tree.swap(key, change[1 + NUMBER_BYTES] === ADDS ? value : undefined);
}

/** The number after the first character of a key of the tree. */
function numberAt(key: string): number {
  return sortableNumberAt(key, 1);
}
