import { beginSearch, onKeyInserted, onKeyRemoved, onKeysChanged, searchNode } from './key-search.js';
import { PAGE_BYTES } from './limits.js';
import type { EarlyPages, PageReader } from './page-reader.js';
import { TreeBatch } from './tree-batch.js';
import {
  INNER_ENTRY_OVERHEAD_BYTES,
  type Item,
  type LeafValue,
  leafEntryBytes,
  MARKS_BYTES,
  type Marks,
  renewedSeparatorKey,
  shortestSeparatorKey,
  TreeNode,
} from './tree-node.js';
import { fuelToStore, WORK_COSTS } from './work.js';

/**
 * Where in a node an entry was inserted. A node that grows at one end, as in a queue, is split at that end, so that the
 * pages left behind are full.
 */
type InsertionSide = 'front' | 'middle' | 'back';

/** Callback for each entry of a range of the tree. Returning `false` stops the iteration. */
export type VisitEntry = (key: string, value: string, rank: number) => unknown;
type VisitStored = (key: string, value: LeafValue, rank: number) => unknown;

/** Hears of each change of a tree, after it is made. */
export interface TreeLog {
  /** The value as the tree is to hold it: a long one may get its page at once. */
  stored(value: string): LeafValue;
  /** `rank` is -1 unless the entry is an element of a list. `old` is the value that it has replaced. */
  onPut(key: string, value: LeafValue, rank: number, replaces: boolean, old: LeafValue | undefined): void;
  onRemoved(rank: number, key: string, old: LeafValue): void;
  /** `before` is the frozen top of the tree as it was. */
  onCut(from: number, to: number, before: TreeNode): void;
  /** A batch, which only a thread makes. A thread keeps no journal. */
  onMerged(edits: number, before: TreeNode): void;
}

const EMPTY_LEAF = new TreeNode(true, 0);
/** Fewest entries with which an inner node may split. It keeps the tree shallow even if the keys are very long. */
const INNER_NODE_ENTRIES_TO_SPLIT_MIN = 4;

/** The pages of a batch stay in memory until its operation ends, even once they are replaced. Beyond these bytes no batch begins. */
const EARLY_BYTES_MAX: number = 16 * 1024 * 1024;

let lastOwner = 0;

/** A number above every `Tree.owner` so far. */
export function nextOwner(): number {
  return ++lastOwner;
}

/**
 * A counted copy-on-write B+tree (docs/design/collections.md#the-tree). Entries are found by key or by rank. A list
 * uses ranks alone, and its keys are empty. Each method may throw `TOO_LONG`, before it changes anything.
 *
 * Invariant: a tree changes only the nodes of its `owner`, so a `fork` leaves its origin as it is. The origin must
 * not be changed afterwards, unless it is frozen first.
 *
 * Edits keep each separator a prefix of a key that exists, so that no page has a part of a removed one.
 */
export class Tree {
  top: TreeNode;
  owner: number = nextOwner();
  /** Estimated size of the pages that this object's changes have to be written to. */
  changedBytes = 0;
  /** The bytes of the longest value, or the longest node, that a `put` has made. */
  longestPageBytes = 0;
  log: TreeLog | undefined = undefined;
  /** What `Hash` has found out. Once true it stays so, since an undo may bring an expiry back. */
  mayHaveExpiries: boolean | undefined = undefined;
  /** Each put gives its entry this mark (docs/design/changes.md#marks). A new entry also gets `gapMark`. */
  versionMark = 0;
  gapMark = 0;
  /** The mark of the entry that `storedValueOf` has last found. */
  foundMark = 0;
  readonly #pages: PageReader;
  /** Whether the entry that `rankOf` last looked for exists. */
  #isFound = false;
  /** The entry that the last edit has replaced or removed. */
  #oldKey = '';
  #oldValue: LeafValue | undefined = undefined;
  #batch: TreeBatch | undefined = undefined;

  constructor(pages: PageReader, top: TreeNode = EMPTY_LEAF) {
    this.#pages = pages;
    this.top = top;
  }

  fork(): Tree {
    return new Tree(this.#pages, this.top);
  }

  /** Makes the present nodes immutable. Later changes copy them. */
  freeze(): TreeNode {
    this.owner = nextOwner();
    return this.top;
  }

  get count(): number {
    return this.top.count;
  }

  /** Total size in bytes of all keys and values in the tree. */
  get bytes(): number {
    return this.top.size;
  }

  /** Pays in advance for putting entries into a reply, so that a long one leaves the main thread before it is read. */
  spendOnListing(count: number): void {
    this.#pages.work.spend(count * WORK_COSTS.lookup);
  }

  /** The bytes of the keys and values before a rank. */
  bytesBelow(rank: number, node: TreeNode = this.top): number {
    let bytes = 0;
    for (let at = 0, left = rank; left > 0; left -= node.isLeaf ? 1 : node.counts[at], at++) {
      if (node.isLeaf) bytes += node.keys[at].length + (node.items[at] as LeafValue).length;
      else bytes += left < node.counts[at] ? this.bytesBelow(left, this.#loadNode(node.items[at])) : node.sizes[at];
    }
    return bytes;
  }

  get lastKey(): string | undefined {
    let node = this.top;
    while (!node.isLeaf) node = this.#loadNode(node.items[node.items.length - 1]);
    return node.keys.at(-1);
  }

  get(key: string): string | undefined {
    const stored = this.storedValueOf(key);
    return stored === undefined ? undefined : this.#valueOf(stored);
  }

  #valueOf(stored: LeafValue): string {
    this.#pages.work.spend(stored.length * WORK_COSTS.copiedByte);
    return this.#pages.value(stored);
  }

  /** Like `get`, but does not read a value that has a page of its own. */
  storedValueOf(key: string): LeafValue | undefined {
    this.#pages.work.spend(WORK_COSTS.lookup);
    beginSearch();
    let node = this.top;
    while (!node.isLeaf) {
      const item = node.items[childIndexForKey(node, key)];
      const child = typeof item === 'string' ? this.#pages.nodeToSearch(item) : (item as TreeNode);
      if (child === undefined) return this.#valueInStoredLeaf(key);
      node = child;
    }
    const at = searchNode(node, key);
    if (at < 0) return undefined;
    this.foundMark = node.marks === undefined ? 0 : node.marks.versions[at];
    return node.items[at] as LeafValue;
  }

  #valueInStoredLeaf(key: string): LeafValue | undefined {
    const { search } = this.#pages;
    search.sought.clearAndShrink();
    search.sought.text(key);
    if (search.find() !== true) return undefined;
    this.foundMark = search.mark;
    return search.value;
  }

  has(key: string): boolean {
    return this.storedValueOf(key) !== undefined;
  }

  /** The rank (index in sorted order) that `key` has or would have: the number of smaller keys. */
  rankOf(key: string): number {
    this.#pages.work.spend(WORK_COSTS.lookup);
    beginSearch();
    let node = this.top;
    let rank = 0;
    while (!node.isLeaf) {
      const child = childIndexForKey(node, key);
      for (let at = 0; at < child; at++) rank += node.counts[at];
      node = this.#loadNode(node.items[child]);
    }
    const at = searchNode(node, key);
    this.#isFound = at >= 0;
    return rank + (at < 0 ? ~at : at);
  }

  /** Returns the key and value at index `rank` in the tree's order. Throws if it is out of range. */
  entryAt(rank: number): readonly [key: string, value: string] {
    let found: [string, string] | undefined;
    this.#pages.work.spend(WORK_COSTS.lookup);
    this.each(rank, rank + 1, (key, value) => {
      found = [key, value];
    });
    if (found === undefined) throw new Error(`a collection has no entry ${rank}`);
    return found;
  }

  /** Undefined beyond the last entry. It reads no value. */
  keyAt(rank: number): string | undefined {
    let found: string | undefined;
    this.eachKey(rank, rank + 1, (key) => {
      found = key;
    });
    return found;
  }

  /**
   * Calls `visit` for the entries at the indexes `[from, to)`, in ascending order or, with `isReversed`, descending.
   */
  each(from: number, to: number, visit: VisitEntry, isReversed = false): void {
    const read: VisitStored = (key, value, rank) => visit(key, this.#valueOf(value), rank);
    this.#visitSubtreeRange(this.top, 0, from, to, read, isReversed);
  }

  /** Like `each`, but reads no values. */
  eachKey(from: number, to: number, visit: (key: string) => unknown, isReversed = false): void {
    this.#visitSubtreeRange(this.top, 0, from, to, visit, isReversed);
  }

  #visitSubtreeRange(
    node: TreeNode,
    first: number,
    from: number,
    to: number,
    visit: VisitStored,
    isReversed: boolean,
  ): boolean {
    const { length } = node.keys;
    let edge = isReversed ? first + node.count : first;
    for (let step = 0; step < length && (isReversed ? edge > from : edge < to); step++) {
      const at = isReversed ? length - 1 - step : step;
      const count = node.isLeaf ? 1 : node.counts[at];
      const start = isReversed ? edge - count : edge;
      edge += isReversed ? -count : count;
      if (Math.max(start, from) >= Math.min(start + count, to)) continue;
      this.#pages.work.spend(WORK_COSTS.visit + node.keys[at].length * WORK_COSTS.copiedByte);
      const goesOn = node.isLeaf
        ? visit(node.keys[at], node.items[at] as LeafValue, start)
        : this.#visitSubtreeRange(this.#loadNode(node.items[at]), start, from, to, visit, isReversed);
      if (goesOn === false) return false;
    }
    return true;
  }

  /** Sets the value of a key. Returns whether the key is new. */
  put(key: string, value: string): boolean {
    if (this.#batch === undefined) return this.#putAndLog(key, value, -1, true) === undefined;
    this.write(key, value);
    return !this.has(key);
  }

  /** Like `put`, or for undefined like `delete`. In a batch it saves their search. */
  write(key: string, value: string | undefined): void {
    const batch = this.#batch;
    if (batch !== undefined) {
      this.#pages.work.spend(fuelToStore(key.length + (value?.length ?? 0)));
      this.#notePageBytes(Math.max(key.length, value?.length ?? 0));
      batch.add(key, value);
    } else if (value === undefined) this.delete(key);
    else this.#putAndLog(key, value, -1, true);
  }

  /** Whether `inBatch` gains anything for so many members. */
  batches(count: number): boolean {
    const { early } = this.#pages;
    return early !== undefined && count >= early.batchedCountMin && early.writtenBytes <= EARLY_BYTES_MAX;
  }

  /**
   * Lets `run` edit `count` members by key. In a thread, very many cost a fraction of what they cost one by one. The edits may take
   * effect only when `run` returns, so it must not read what it has written.
   */
  inBatch(count: number, run: () => void): void {
    if (!this.batches(count)) {
      run();
      return;
    }
    const batch = new TreeBatch(this.#pages, this.#pages.early as EarlyPages);
    this.#batch = batch;
    try {
      this.#pages.inOrder(run);
    } finally {
      this.#batch = undefined;
    }
    if (batch.count === 0) return;
    const before = this.freeze();
    this.#setShrunkTop(batch.mergeWith(before, this.owner));
    this.changedBytes += batch.builtBytes;
    this.#notePageBytes(batch.longestNodeBytes);
    this.log?.onMerged(batch.count, before);
  }

  /** Inserts a list element (an entry without a key) at index `rank`. */
  insertAt(rank: number, value: string): void {
    this.#putAndLog('', value, rank, false);
  }

  /** Replaces the list element (an entry without a key) at index `rank`. */
  replaceAt(rank: number, value: string): void {
    this.#putAndLog('', value, rank, true);
  }

  #putAndLog(key: string, text: string, rank: number, replaces: boolean): LeafValue | undefined {
    const { log } = this;
    this.#pages.work.spend(fuelToStore(key.length + text.length));
    this.#notePageBytes(Math.max(key.length, text.length));
    const value = log === undefined ? text : log.stored(text);
    this.#putAndSplitRoot(key, value, rank, replaces);
    const old = this.#oldValue;
    log?.onPut(key, value, rank, replaces, old);
    return old;
  }

  /** Marks the gap before the entry with this rank. */
  markGap(rank: number, mark: number): void {
    this.top = this.#withGapMark(this.top, rank, mark);
  }

  #withGapMark(item: Item, rank: number, mark: number): TreeNode {
    const node = this.#writableNodeOf(item);
    let [at, within] = [0, rank];
    if (node.isLeaf) node.marked().gaps[rank] = mark;
    else {
      while (within >= node.counts[at]) within -= node.counts[at++];
      this.#setChild(node, at, this.#withGapMark(node.items[at], within, mark));
    }
    return node;
  }

  /** Repeats an edit of which a `TreeLog` has heard, or with the old value takes it back. */
  putStored(key: string, value: LeafValue, rank: number, replaces: boolean): void {
    this.#pages.work.spent += fuelToStore(key.length + (typeof value === 'string' ? value.length : 0));
    this.#putAndSplitRoot(key, value, rank, replaces);
  }

  /** Takes back an edit that has added an entry. */
  removeAdded(key: string, rank: number): void {
    this.#removeOne(rank === -1 ? this.rankOf(key) : rank);
  }

  #putAndSplitRoot(key: string, value: LeafValue, rank: number, replaces: boolean): void {
    this.changedBytes += key.length + (typeof value === 'string' ? value.length : 0);
    const top = this.#writableNodeOf(this.top);
    this.top = top;
    beginSearch();
    const side = this.#putInSubtree(top, key, value, rank, replaces);
    if (!isOverfull(top)) return;
    this.top = new TreeNode(false, this.owner);
    this.top.keys.push('');
    this.#setChild(this.top, 0, top);
    this.#splitChild(this.top, 0, side);
  }

  /**
   * Inserts or replaces an entry in the subtree of `node`, at index `rank` or, if that is -1, at the position of `key`.
   */
  #putInSubtree(node: TreeNode, key: string, value: LeafValue, rank: number, replaces: boolean): InsertionSide {
    if (node.isLeaf) return this.#putInLeaf(node, key, value, rank, replaces);
    let at = rank === -1 ? childIndexForKey(node, key) : 0;
    let within = rank;
    for (; rank !== -1 && at < node.keys.length - 1 && within >= node.counts[at]; at++) within -= node.counts[at];
    const child = this.#writableNodeOf(node.items[at]);
    const side = this.#putInSubtree(child, key, value, within, replaces);
    const isAtEdge = side === 'front' ? at === 0 : at === node.keys.length - 1;
    node.count += child.count - node.counts[at];
    node.size += child.size - node.sizes[at];
    this.#setChild(node, at, child);
    if (isOverfull(child)) this.#splitChild(node, at, isAtEdge ? side : 'middle');
    return isAtEdge ? side : 'middle';
  }

  #splitChild(parent: TreeNode, at: number, side: InsertionSide): void {
    const child = parent.items[at] as TreeNode;
    const { length } = child.keys;
    const middle = side === 'front' ? 1 : side === 'back' ? length - 1 : length >>> 1;
    const left = child.slice(0, middle, this.owner);
    const right = child.slice(middle, length, this.owner);
    const separator = child.isLeaf ? shortestSeparatorKey(left.keys[middle - 1], right.keys[0]) : right.keys[0];
    if (!child.isLeaf) right.keys[0] = '';
    parent.keys.splice(at + 1, 0, separator);
    onKeyInserted(parent, at + 1, separator);
    parent.items.splice(at, 1, left, right);
    parent.counts.splice(at, 1, left.count, right.count);
    parent.sizes.splice(at, 1, left.size, right.size);
    parent.marks?.versions.splice(at, 1, highestOf(left.marks?.versions), highestOf(right.marks?.versions));
    parent.marks?.gaps.splice(at, 1, highestOf(left.marks?.gaps), highestOf(right.marks?.gaps));
    parent.recomputeTotals();
    if (!isOverfull(parent)) this.#notePageBytes(parent.encodedBytes);
    this.#notePageBytes(Math.max(left.encodedBytes, right.encodedBytes));
  }

  #notePageBytes(bytes: number): void {
    if (bytes > this.longestPageBytes) this.longestPageBytes = bytes;
  }

  #putInLeaf(leaf: TreeNode, key: string, value: LeafValue, rank: number, replaces: boolean): InsertionSide {
    const found = rank === -1 ? searchNode(leaf, key) : rank;
    const at = found < 0 ? ~found : found;
    const old = replaces && found >= 0 ? (leaf.items[at] as LeafValue) : undefined;
    this.#oldValue = old;
    if (this.versionMark !== 0 || leaf.marks !== undefined) this.#mark(leaf, at, old === undefined);
    leaf.size += key.length + value.length;
    leaf.encodedBytes += leafEntryBytes(key, value);
    if (old !== undefined) {
      leaf.size -= key.length + old.length;
      leaf.encodedBytes -= leafEntryBytes(key, old);
      leaf.items[at] = value;
      return 'middle';
    }
    insertItem(leaf.keys, at, key);
    onKeyInserted(leaf, at, key);
    insertItem(leaf.items, at, value);
    return at === leaf.count++ ? 'back' : at === 0 ? 'front' : 'middle';
  }

  #mark(leaf: TreeNode, at: number, isNew: boolean): void {
    const { versions, gaps } = leaf.marked();
    if (isNew) {
      insertItem(versions, at, this.versionMark);
      insertItem(gaps, at, this.gapMark);
      leaf.encodedBytes += MARKS_BYTES;
    } else versions[at] = this.versionMark;
  }

  /** Removes the entry with this key, and returns whether it existed. */
  delete(key: string): boolean {
    const rank = this.rankOf(key);
    if (!this.#isFound) return false;
    if (this.#batch === undefined) this.cut(rank, rank + 1);
    else this.write(key, undefined);
    return true;
  }

  /**
   * Removes the entries at the indexes `[from, to)`. Subtrees that lie wholly in the range are dropped without being
   * read.
   */
  cut(from: number, to: number): void {
    const end = Math.min(to, this.count);
    if (from >= end) return;
    this.#pages.work.spend(WORK_COSTS.edit);
    if (end - from === 1) {
      this.#removeOne(from);
      this.log?.onRemoved(from, this.#oldKey, this.#oldValue as LeafValue);
      return;
    }
    // The entries are too many to be put back one by one.
    const before = this.log === undefined ? this.top : this.freeze();
    const top = this.#writableNodeOf(before);
    this.#removeRangeFromSubtree(top, from, end);
    this.#setShrunkTop(top);
    this.log?.onCut(from, end, before);
  }

  #setShrunkTop(shrunk: TreeNode): void {
    let top = shrunk;
    while (!top.isLeaf && top.keys.length === 1) top = this.#loadNode(top.items[0]);
    this.top = top.count === 0 ? EMPTY_LEAF : top;
  }

  #removeOne(rank: number): void {
    const top = this.#writableNodeOf(this.top);
    this.#removeOneFromSubtree(top, rank);
    this.#setShrunkTop(top);
  }

  #removeOneFromSubtree(node: TreeNode, rank: number): void {
    if (node.isLeaf) {
      const key = removeItem(node.keys, rank);
      onKeyRemoved(node, rank);
      if (node.marks !== undefined) {
        removeItem(node.marks.versions, rank);
        removeItem(node.marks.gaps, rank);
        node.encodedBytes -= MARKS_BYTES;
      }
      const old = removeItem(node.items, rank) as LeafValue;
      this.#oldKey = key;
      this.#oldValue = old;
      node.count--;
      node.size -= key.length + old.length;
      node.encodedBytes -= leafEntryBytes(key, old);
      return;
    }
    let at = 0;
    let within = rank;
    while (within >= node.counts[at]) within -= node.counts[at++];
    const child = this.#writableNodeOf(node.items[at]);
    this.#removeOneFromSubtree(child, within);
    node.count--;
    node.size += child.size - node.sizes[at];
    this.#setChild(node, at, child);
    if (within === 0 && child.count !== 0) this.#renewSeparator(node, at);
    if (child.count === 0) this.#removeChild(node, at);
    else if (child.encodedBytes < PAGE_BYTES / 4 && !this.#mergeAdjacentChildren(node, at))
      this.#mergeAdjacentChildren(node, at - 1);
  }

  /** Call when a child has lost its first entry, and has others. */
  #renewSeparator(node: TreeNode, at: number): void {
    const old = node.keys[at];
    if (old === '') return;
    let first = this.#loadNode(node.items[at]);
    while (!first.isLeaf) first = this.#loadNode(first.items[0]);
    node.keys[at] = renewedSeparatorKey(old, first.keys[0]);
    node.encodedBytes += node.keys[at].length - old.length;
    onKeysChanged(node);
  }

  /** Keeps the node's count and size, since the child is empty or has been joined to its neighbour. */
  #removeChild(node: TreeNode, at: number): void {
    const { keys } = node;
    node.encodedBytes -= INNER_ENTRY_OVERHEAD_BYTES + (keys[at || 1]?.length ?? 0);
    if (node.marks !== undefined) node.encodedBytes -= MARKS_BYTES;
    removeEntries(node, at, 1);
    if (keys.length !== 0) keys[0] = '';
  }

  #removeRangeFromSubtree(node: TreeNode, from: number, to: number): void {
    if (node.isLeaf) {
      removeEntries(node, from, Math.min(to, node.count) - from);
      node.recomputeTotals();
      return;
    }
    for (let [at, start] = [0, 0]; at < node.keys.length && start < to; at++) {
      const count = node.counts[at];
      const low = Math.max(0, from - start);
      const high = Math.min(count, to - start);
      start += count;
      if (high - low === count) removeEntries(node, at--, 1);
      else if (high > low) {
        const child = this.#writableNodeOf(node.items[at]);
        this.#removeRangeFromSubtree(child, low, high);
        this.#setChild(node, at, child);
        if (low === 0) this.#renewSeparator(node, at);
      }
    }
    if (node.keys.length !== 0) node.keys[0] = '';
    for (let at = node.keys.length - 1; at >= 0; at--) {
      const child = node.items[at];
      const isSmall = child instanceof TreeNode && child.owner === this.owner && child.encodedBytes < PAGE_BYTES / 4;
      if (isSmall && !this.#mergeAdjacentChildren(node, at)) this.#mergeAdjacentChildren(node, at - 1);
    }
    node.recomputeTotals();
  }

  /** Joins the children `at` and `at + 1`, if both exist and they fit into one page. */
  #mergeAdjacentChildren(parent: TreeNode, at: number): boolean {
    if (at < 0 || at + 1 >= parent.keys.length) return false;
    const right = this.#loadNode(parent.items[at + 1]);
    const separatorBytes = right.isLeaf ? 0 : parent.keys[at + 1].length;
    if (this.#loadNode(parent.items[at]).encodedBytes + separatorBytes + right.encodedBytes > PAGE_BYTES) return false;
    const left = this.#writableNodeOf(parent.items[at]);
    if (left.marks !== undefined || right.marks !== undefined) appendMarks(left.marked(), right);
    left.keys.push(right.isLeaf ? right.keys[0] : parent.keys[at + 1], ...right.keys.slice(1));
    onKeysChanged(left);
    left.items.push(...right.items);
    left.counts.push(...right.counts);
    left.sizes.push(...right.sizes);
    this.#removeChild(parent, at + 1);
    this.#setChild(parent, at, left.recomputeTotals());
    return true;
  }

  #setChild(parent: TreeNode, at: number, child: TreeNode): void {
    parent.items[at] = child;
    parent.counts[at] = child.count;
    parent.sizes[at] = child.size;
    if (child.marks === undefined) return;
    const { versions, gaps } = parent.marked();
    versions[at] = highestOf(child.marks.versions);
    gaps[at] = highestOf(child.marks.gaps);
  }

  #loadNode(item: Item): TreeNode {
    return typeof item === 'string' ? this.#pages.node(item) : (item as TreeNode);
  }

  /** Returns the node if this tree may modify it in place, and otherwise a copy that it may (copy-on-write). */
  #writableNodeOf(item: Item): TreeNode {
    const node = typeof item === 'string' ? this.#pages.takeNode(item) : (item as TreeNode);
    if (node.owner === this.owner) return node;
    this.changedBytes += node.encodedBytes;
    return node.copyFor(this.owner);
  }
}

/** Faster than `splice` for short arrays. */
function insertItem<Value>(items: Value[], at: number, item: Value): void {
  for (let to = items.push(item) - 1; to > at; to--) items[to] = items[to - 1];
  items[at] = item;
}

function removeItem<Value>(items: Value[], at: number): Value {
  const item = items[at];
  for (let to = at + 1; to < items.length; to++) items[to - 1] = items[to];
  items.pop();
  return item;
}

function removeEntries(node: TreeNode, at: number, count: number): void {
  const { keys, items, counts, sizes } = node;
  onKeysChanged(node);
  keys.splice(at, count);
  items.splice(at, count);
  counts.splice(at, count);
  sizes.splice(at, count);
  node.marks?.versions.splice(at, count);
  node.marks?.gaps.splice(at, count);
}

function appendMarks({ versions, gaps }: Marks, { keys, marks }: TreeNode): void {
  versions.push(...(marks?.versions ?? keys.map(() => 0)));
  gaps.push(...(marks?.gaps ?? keys.map(() => 0)));
}

function highestOf(marks: readonly number[] | undefined): number {
  let highest = 0;
  if (marks !== undefined) for (let at = 0; at < marks.length; at++) if (marks[at] > highest) highest = marks[at];
  return highest;
}

function isOverfull({ isLeaf, keys, encodedBytes }: TreeNode): boolean {
  return encodedBytes > PAGE_BYTES && keys.length >= (isLeaf ? 2 : INNER_NODE_ENTRIES_TO_SPLIT_MIN);
}

function childIndexForKey(node: TreeNode, key: string): number {
  const at = searchNode(node, key);
  return at < 0 ? ~at - 1 : at;
}
