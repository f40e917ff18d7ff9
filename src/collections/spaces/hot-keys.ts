import { searchKeys } from '../key-search.js';
import { TreeNode } from '../tree-node.js';

/**
 * The **hot keys** of a space have their short values in the root, so that a write of one copies no page (docs/design/spaces.md#hot-keys).
 * They are a leaf with marks, which is never changed in place; undefined if there are none. Hot path.
 *
 * Invariant: the tree has an entry for each hot key. Its value is empty, and its mark is no higher than the one here.
 */
export type HotKeys = TreeNode | undefined;

export const HOT_KEYS_MAX = 8;
/** The most bytes of a hot key and its value, as the tree would have them. */
export const HOT_BYTES_MAX = 64;

/** Negative if the key is not hot. */
export function indexOfHot(hot: HotKeys, key: string): number {
  return hot === undefined ? -1 : searchKeys(hot.keys, key);
}

export function markOfHot(hot: TreeNode, at: number): number {
  return hot.marked().versions[at];
}

/** The index of the key that was written longest ago. */
export function coldestOf(hot: TreeNode): number {
  const { versions } = hot.marked();
  return versions.indexOf(Math.min(...versions));
}

export function withHot(hot: HotKeys, key: string, value: string, mark: number): TreeNode {
  const next = hot?.copyFor(0) ?? new TreeNode(true, 0);
  const { versions, gaps } = next.marked();
  const found = searchKeys(next.keys, key);
  const at = found < 0 ? ~found : found;
  if (found < 0) {
    next.keys.splice(at, 0, key);
    next.items.splice(at, 0, value);
    versions.splice(at, 0, mark);
    gaps.push(0);
  }
  next.items[at] = value;
  versions[at] = mark;
  return next.recomputeTotals();
}

export function withoutHot(hot: TreeNode, at: number): HotKeys {
  if (hot.count === 1) return undefined;
  const next = hot.copyFor(0);
  const { versions, gaps } = next.marked();
  for (const list of [next.keys, next.items, versions, gaps]) list.splice(at, 1);
  return next.recomputeTotals();
}
