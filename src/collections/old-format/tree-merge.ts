import { PAGE_BYTES, PAGE_INLINE_VALUE_BYTES_MAX } from '../limits.js';
import type { PageWriter } from '../page-writer.js';
import {
  INNER_ENTRY_OVERHEAD_BYTES,
  type Item,
  type LeafValue,
  leafEntryBytes,
  shortestSeparatorKey,
  TreeNode,
} from '../tree-node.js';
import { type Sliced, WORK_COSTS } from '../work.js';

/** The new value of a key; undefined removes it. */
export interface Change {
  readonly key: string;
  readonly value: LeafValue | undefined;
}

const CHANGES_PER_SLICE = 32;
/** An inner node gets this many children even if its keys are very long, so that the tree stays shallow. */
const CHILDREN_MIN = 2;

/**
 * Makes changes that come in the order of their keys, and returns the new top. Each page that they touch is read and
 * written once. All nodes below `top` must be written, and those below the result are. The old tree stays as it is.
 */
export function* merging(top: TreeNode, changes: Iterator<Change, void>, writer: PageWriter): Sliced<TreeNode> {
  const merge = new Merge(changes, writer);
  let node = yield* merge.into(top, undefined);
  while (endOfPage(node, 0, pageBytesFor(node)) < node.keys.length) {
    const parent = new TreeNode(false, 0);
    yield* merge.appendPages(parent, '', node);
    node = parent;
  }
  while (!node.isLeaf && node.keys.length === 1) node = writer.reader.node(node.items[0] as string);
  writer.writeBelow(node);
  return node.count === 0 ? new TreeNode(true, 0) : node;
}

class Merge {
  readonly #changes: Iterator<Change, void>;
  readonly #writer: PageWriter;
  #next: Change | undefined;

  constructor(changes: Iterator<Change, void>, writer: PageWriter) {
    this.#changes = changes;
    this.#writer = writer;
    this.#next = changes.next().value ?? undefined;
  }

  #hasChangeBelow(bound: string | undefined): boolean {
    return this.#next !== undefined && (bound === undefined || this.#next.key < bound);
  }

  /** A copy of the node with the changes below `bound`. It may be empty, or far longer than a page. */
  into(node: TreeNode, bound: string | undefined): Sliced<TreeNode> {
    return node.isLeaf ? this.#intoLeaf(node, bound) : this.#intoInner(node, bound);
  }

  *#intoLeaf({ keys, items }: TreeNode, bound: string | undefined): Sliced<TreeNode> {
    const merged = new TreeNode(true, 0);
    let at = 0;
    for (let done = 1; this.#hasChangeBelow(bound); done++) {
      const { key, value } = this.#next as Change;
      for (; at < keys.length && keys[at] < key; at++) appendEntry(merged, keys[at], items[at] as LeafValue);
      if (at < keys.length && keys[at] === key) at++;
      const stored = value && this.#writer.storedValue(value, PAGE_INLINE_VALUE_BYTES_MAX);
      if (stored !== undefined) appendEntry(merged, key, stored);
      this.#writer.reader.work.spent += WORK_COSTS.lookup;
      this.#next = this.#changes.next().value ?? undefined;
      if (done % CHANGES_PER_SLICE === 0 || typeof stored === 'object') yield;
    }
    for (; at < keys.length; at++) appendEntry(merged, keys[at], items[at] as LeafValue);
    return merged;
  }

  *#intoInner({ keys, items, counts, sizes }: TreeNode, bound: string | undefined): Sliced<TreeNode> {
    const merged = new TreeNode(false, 0);
    /** A child that has become too small for a page of its own, and joins the next. */
    let small: TreeNode | undefined;
    let lowest = '';
    for (let at = 0; at < keys.length; at++) {
      const isLast = at === keys.length - 1;
      const end = isLast ? bound : keys[at + 1];
      if (small === undefined && !this.#hasChangeBelow(end)) {
        appendChild(merged, keys[at], items[at], counts[at], sizes[at]);
        continue;
      }
      let child = yield* this.into(this.#writer.reader.takeNode(items[at] as string), end);
      if (small === undefined) lowest = keys[at];
      else child = joined(small, keys[at], child);
      small = child.count !== 0 && child.encodedBytes < PAGE_BYTES / 4 && !isLast ? child : undefined;
      if (small === undefined) yield* this.appendPages(merged, lowest, child);
      yield;
    }
    return merged;
  }

  /** Writes a node as pages of about equal size, and appends them to `parent`. None of its keys is below `lowest`. */
  *appendPages(parent: TreeNode, lowest: string, node: TreeNode): Sliced<void> {
    const { keys, isLeaf } = node;
    const bytes = pageBytesFor(node);
    for (let from = 0; from < keys.length; ) {
      const to = endOfPage(node, from, bytes);
      const page = to - from === keys.length ? node : node.slice(from, to, 0);
      const separator = from === 0 ? lowest : isLeaf ? shortestSeparatorKey(keys[from - 1], keys[from]) : keys[from];
      if (!isLeaf) page.keys[0] = '';
      appendChild(parent, separator, this.#writer.writeNode(page), page.count, page.size);
      from = to;
      if (from < keys.length) yield;
    }
  }
}

/** A page that is cut from the node ends with the entry that reaches this size. */
function pageBytesFor({ encodedBytes }: TreeNode): number {
  return encodedBytes / Math.max(1, Math.round(encodedBytes / PAGE_BYTES));
}

function endOfPage({ keys, items, isLeaf }: TreeNode, from: number, bytes: number): number {
  let to = from;
  for (let sum = 0; to < keys.length && (sum < bytes || (!isLeaf && to - from < CHILDREN_MIN)); to++)
    sum += isLeaf ? leafEntryBytes(keys[to], items[to] as LeafValue) : keys[to].length + INNER_ENTRY_OVERHEAD_BYTES;
  return to;
}

function appendEntry(leaf: TreeNode, key: string, value: LeafValue): void {
  leaf.keys.push(key);
  leaf.items.push(value);
  leaf.count++;
  leaf.size += key.length + value.length;
  leaf.encodedBytes += leafEntryBytes(key, value);
}

function appendChild(parent: TreeNode, lowest: string, child: Item, count: number, size: number): void {
  const key = parent.keys.length === 0 ? '' : lowest;
  parent.keys.push(key);
  parent.items.push(child);
  parent.counts.push(count);
  parent.sizes.push(size);
  parent.count += count;
  parent.size += size;
  parent.encodedBytes += key.length + INNER_ENTRY_OVERHEAD_BYTES;
}

/** Appends the entries of a node to its left neighbour. */
function joined(left: TreeNode, separator: string, { keys, items, counts, sizes }: TreeNode): TreeNode {
  for (let at = 0; at < keys.length; at++) {
    if (left.isLeaf) appendEntry(left, keys[at], items[at] as LeafValue);
    else appendChild(left, at === 0 ? separator : keys[at], items[at], counts[at], sizes[at]);
  }
  return left;
}
