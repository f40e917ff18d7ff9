import type { PageReader } from '../page-reader.js';
import type { Item, Marks, TreeNode } from '../tree-node.js';
import { WORK_COSTS } from '../work.js';

/** Searches a tree by its marks (docs/design/changes.md#marks). Ranks count from the first entry below `node`. */

/** Returning false ends the search. */
export type VisitMarked = (key: string, rank: number, versionMark: number, gapMark: number) => boolean;

function nodeOf(pages: PageReader, item: Item): TreeNode {
  return typeof item === 'string' ? pages.node(item) : (item as TreeNode);
}

/** The highest mark of the entries `[from, to)`. It reads two paths at most. */
export function highestMark(pages: PageReader, node: TreeNode, kind: keyof Marks, from: number, to: number): number {
  const marks = node.marks?.[kind];
  let highest = 0;
  if (marks === undefined) return 0;
  for (let at = 0, start = 0; at < marks.length && start < to; at++) {
    const end = start + (node.isLeaf ? 1 : node.counts[at]);
    if (end > from && marks[at] > highest)
      highest =
        start >= from && end <= to
          ? marks[at]
          : Math.max(highest, highestMark(pages, nodeOf(pages, node.items[at]), kind, from - start, to - start));
    start = end;
  }
  return highest;
}

/** Visits the entries of `[from, to)` that have a mark above `since`, and reads only their nodes. Returns whether it has visited all. */
export function eachMarked(
  pages: PageReader,
  node: TreeNode,
  { from, to, since }: { readonly from: number; readonly to: number; readonly since: number },
  visit: VisitMarked,
): boolean {
  const search = ({ keys, items, counts, marks, isLeaf }: TreeNode, first: number): boolean => {
    for (let at = 0, start = first; at < keys.length && start < to; at++) {
      const end = start + (isLeaf ? 1 : counts[at]);
      const version = marks?.versions[at] ?? 0;
      const gap = marks?.gaps[at] ?? 0;
      if (end > from && (version > since || gap > since)) {
        pages.work.spend(WORK_COSTS.visit);
        if (!(isLeaf ? visit(keys[at], start, version, gap) : search(nodeOf(pages, items[at]), start))) return false;
      }
      start = end;
    }
    return true;
  };
  return search(node, 0);
}
