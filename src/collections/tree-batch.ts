import { latin1Of, PAGE_NAME_BYTES } from '../model/page.js';
import { LeafEntries } from './leaf-entries.js';
import { PAGE_BYTES, PAGE_INLINE_VALUE_BYTES_MAX } from './limits.js';
import type { EarlyPages, PageReader } from './page-reader.js';
import {
  INNER_ENTRY_OVERHEAD_BYTES,
  type Item,
  type LeafValue,
  PageBodyBuilder,
  renewedSeparatorKey,
  shortestSeparatorKey,
  TreeNode,
  varint,
} from './tree-node.js';

/** So many bytes of entries are divided evenly among leaves. */
const RUN_BYTES: number = 32 * PAGE_BYTES;
const SHORT_BYTES: number = PAGE_BYTES / 4;

/** Edits of a tree that are made together: they are sorted, and each leaf that they touch is written once, at once. */
export class TreeBatch {
  /** Of the nodes that `mergeWith` has built: all their bytes, and those of the longest. */
  builtBytes = 0;
  longestNodeBytes = 0;
  readonly #pages: PageReader;
  readonly #early: EarlyPages;
  readonly #edits: LeafEntries = new LeafEntries();
  #order: Uint32Array = new Uint32Array(0);
  /** The first edit, in that order, that is not merged yet. */
  #next = 0;
  #owner = 0;
  /** The entries that are merged and in no leaf yet, and the lowest key that their first leaf may have. */
  readonly #run: LeafEntries = new LeafEntries();
  #runLow = '';

  constructor(pages: PageReader, early: EarlyPages) {
    this.#pages = pages;
    this.#early = early;
  }

  get count(): number {
    return this.#edits.count;
  }

  /** Undefined removes the key. Of several edits of one key, the last counts. */
  add(key: string, value: string | undefined): void {
    this.#edits.add(key, value === undefined ? undefined : this.#stored(value));
  }

  #stored(value: LeafValue): LeafValue {
    return this.#early.storedValue(value, PAGE_INLINE_VALUE_BYTES_MAX);
  }

  /** Returns an inner node above the edited tree. Its new nodes belong to `owner`, and no old one is changed. */
  mergeWith(top: TreeNode, owner: number): TreeNode {
    this.#order = this.#edits.order();
    this.#owner = owner;
    const above = this.#innerNode();
    appendChild(above, '', top, top.count, top.size);
    let level = this.#innerNode();
    this.#mergeChildren(level, above, '', undefined);
    while (level.keys.length > 1) {
      const next = this.#innerNode();
      this.#packChildren(next, level);
      level = next;
    }
    return level.recomputeTotals();
  }

  #innerNode(): TreeNode {
    return new TreeNode(false, this.#owner);
  }

  #hasEditBelow(end: string | undefined): boolean {
    const next = this.#next;
    return next < this.#order.length && (end === undefined || this.#edits.compareWith(this.#order[next], end) < 0);
  }

  /**
   * Appends the children of a node with the keys `[low, end)`, edited, to `parent`, which may get any length. Neighbours that have
   * edits are packed together, and take the next child too while they are short.
   */
  #mergeChildren(parent: TreeNode, node: TreeNode, low: string, end: string | undefined): void {
    let below = this.#innerNode();
    const pack = (): void => {
      this.#packLeaves(parent);
      if (below.keys.length === 0) return;
      this.#packChildren(parent, below);
      below = this.#innerNode();
    };
    for (let at = 0; at < node.keys.length; at++) {
      const childLow = at === 0 ? low : node.keys[at];
      const childEnd = node.keys[at + 1] ?? end;
      const item = node.items[at];
      const waitingBytes = below.encodedBytes + this.#run.out.end;
      if (waitingBytes === 0) this.#runLow = childLow;
      if (this.#hasEditBelow(childEnd) || (waitingBytes !== 0 && waitingBytes < SHORT_BYTES)) {
        const child = typeof item === 'string' ? this.#pages.takeNode(item) : (item as TreeNode);
        if (child.isLeaf) this.#mergeLeaf(parent, child, childEnd);
        else this.#mergeChildren(below, child, childLow, childEnd);
      } else {
        pack();
        appendChild(parent, childLow, item, node.counts[at], node.sizes[at]);
      }
    }
    pack();
  }

  #mergeLeaf(parent: TreeNode, { keys, items }: TreeNode, end: string | undefined): void {
    const edits = this.#edits;
    const order = this.#order;
    for (let at = 0; at < keys.length || this.#hasEditBelow(end);) {
      const index = order[this.#next];
      const side = this.#next === order.length ? 1 : at === keys.length ? -1 : edits.compareWith(index, keys[at]);
      if (side > 0) this.#run.add(keys[at], this.#stored(items[at] as LeafValue));
      else {
        const isLast = ++this.#next === order.length || edits.compare(index, order[this.#next]) !== 0;
        if (!isLast) continue;
        if (!edits.isRemoval(index)) this.#run.addFrom(edits, index);
      }
      if (side >= 0) at++;
      if (this.#run.out.end >= RUN_BYTES && this.#run.count > 1) this.#packLeaves(parent, 1);
    }
  }

  /** Writes the run as leaves of about equal size, but for its last `kept` entries. */
  #packLeaves(parent: TreeNode, kept: 0 | 1 = 0): void {
    const run = this.#run;
    const count = run.count - kept;
    if (count !== 0) this.#runLow = renewedSeparatorKey(this.#runLow, run.keyOf(0));
    for (let from = 0, to = 0; from < count; from = to) {
      const wantedBytes = evenShare(run.startOf(count) - run.startOf(from));
      let [names, size] = ['', 0];
      do {
        names += run.nameOf(to) ?? '';
        size += run.sizeOf(to++);
      } while (to < count && run.startOf(to) - run.startOf(from) + names.length < wantedBytes);
      const entries = latin1Of(run.out.bytes, run.startOf(from), run.startOf(to));
      const { body } = new PageBodyBuilder().names(names).text(varint(2 * (to - from)) + entries);
      this.#onBuilt(body.length + PAGE_NAME_BYTES);
      appendChild(parent, this.#runLow, this.#early.write(body), to - from, size);
      if (to < run.count) this.#runLow = shortestSeparatorKey(run.keyOf(to - 1), run.keyOf(to));
    }
    const rest = new LeafEntries();
    if (kept !== 0) rest.addFrom(run, count);
    run.clear();
    if (kept !== 0) run.addFrom(rest, 0);
  }

  /** Cuts the children of `wide` into nodes of about equal size, and appends those to `parent`. */
  #packChildren(parent: TreeNode, wide: TreeNode): void {
    const { keys } = wide;
    for (let from = 0, to = 0, left = wide.encodedBytes; from < keys.length; from = to) {
      // With one child each, very long keys would make every level as wide as the one below.
      for (const rest = left - evenShare(left); to < keys.length && (to - from < 2 || left > rest); to++)
        left -= keys[to].length + INNER_ENTRY_OVERHEAD_BYTES;
      const separator = keys[from];
      keys[from] = '';
      const node = wide.slice(from, to, this.#owner);
      this.#onBuilt(node.encodedBytes);
      appendChild(parent, separator, node, node.count, node.size);
    }
  }

  #onBuilt(bytes: number): void {
    this.builtBytes += bytes;
    this.longestNodeBytes = Math.max(this.longestNodeBytes, bytes);
  }
}

/** What each of the pages gets that these bytes need. They keep some room, or the next edit of each would split it. */
function evenShare(bytes: number): number {
  return bytes / Math.ceil(bytes / (0.85 * PAGE_BYTES));
}

function appendChild(parent: TreeNode, low: string, child: Item, count: number, size: number): void {
  parent.keys.push(low);
  parent.items.push(child);
  parent.counts.push(count);
  parent.sizes.push(size);
  parent.encodedBytes += low.length + INNER_ENTRY_OVERHEAD_BYTES;
}
