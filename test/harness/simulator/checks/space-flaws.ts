import { JOB_STATES } from '@memdb/protocol';
import type { StoredJobs } from '../../../../src/collections/collection.js';
import type { PageReader } from '../../../../src/collections/page-reader.js';
import { sortableNumber } from '../../../../src/collections/sortable-number.js';
import { SpaceJobs } from '../../../../src/collections/spaces/space-jobs.js';
import type { SpaceKeys } from '../../../../src/collections/spaces/space-keys.js';
import { SpaceRange } from '../../../../src/collections/spaces/space-range.js';
import type { TreeNode } from '../../../../src/collections/tree-node.js';

/** What can be wrong in one stored root of a space. */

function keysIn({ tree }: SpaceKeys, range: string): string[] {
  const keys: string[] = [];
  tree.eachKey(tree.rankOf(range), tree.count, (key) => key.startsWith(range) && keys.push(key));
  return keys;
}

/** docs/design/spaces.md#invariants. `rootDueMs` is when the root says that something expires. */
export function* flawsOfKeys(keys: SpaceKeys, rootDueMs: number, receiptsDueMs: number): Generator<string> {
  const [wanted, times]: [string[], number[]] = [[], [receiptsDueMs]];
  let bytes = keys.tree.bytes - keys.tree.bytesBelow(keys.tree.rankOf(SpaceRange.definitions));
  for (const name of keysIn(keys, SpaceRange.names).map((key) => key.slice(1))) {
    const entry = keys.peek(name);
    bytes += name.length + (entry.paged?.length ?? entry.bytes);
    if (entry.dueMs === 0) continue;
    times.push(entry.dueMs);
    wanted.push(SpaceRange.expiries + sortableNumber(entry.dueMs) + name);
  }
  const inRoot = keysIn(keys, SpaceRange.names).filter((key) => keys.tree.storedValueOf(key) === '');
  if (`${inRoot}` !== `${keys.hot?.keys ?? []}`)
    yield `a tree lacks the values of ${inRoot}, and its root has ${keys.hot?.keys}`;
  const [listed, firstMs] = [keysIn(keys, SpaceRange.expiries), Math.min(...times)];
  if (`${listed}` !== `${wanted.sort()}`)
    yield `a space lists ${listed.length} expiries, and its keys have ${wanted.length} or others`;
  if (firstMs !== rootDueMs) yield `the first key of a space expires at ${firstMs}, and its root says ${rootDueMs}`;
  if (bytes !== keys.bytes) yield `a space has ${bytes} bytes, and its root says ${keys.bytes}`;
}

/** docs/design/changes.md#invariants. Returns the first key below the node. */
export function* flawsOfPages(pages: PageReader, node: TreeNode): Generator<string, string> {
  let [first] = node.keys;
  for (const [at, item] of node.isLeaf ? [] : node.items.entries()) {
    const child = pages.node(item as string);
    const lowest = yield* flawsOfPages(pages, child);
    if (at === 0) first = lowest;
    if (!lowest.startsWith(node.keys[at])) yield `a page keeps ${node.keys[at]} of a deleted name`;
    for (const kind of ['versions', 'gaps'] as const) {
      const [mark, highest] = [node.marks?.[kind][at] ?? 0, Math.max(0, ...(child.marks?.[kind] ?? []))];
      if (mark !== highest) yield `a page has the mark ${mark} for ${kind} whose highest is ${highest}`;
    }
  }
  return first;
}

/** docs/design/indexes.md#invariants. */
export function* flawsOfIndexes(keys: SpaceKeys): Generator<string> {
  const { indexes } = keys;
  const stored = new Set(keysIn(keys, SpaceRange.indexEntries));
  for (const name of keysIn(keys, SpaceRange.names).map((key) => key.slice(1)))
    for (const { key, index } of indexes?.entriesOf(name, keys.peek(name)) ?? [])
      if (!stored.delete(key) && (index.next === '' || name < index.next))
        yield `the index ${index.definition.text} lacks the row ${name}`;
  if (stored.size !== 0) yield `${stored.size} entries of indexes belong to no row`;
  for (const { next } of indexes?.all ?? [])
    if (next !== '' && !keys.peek(next).exists) yield `a build is to go on at the deleted ${next}`;
}

/** docs/design/jobs.md#invariants. */
export function* flawsOfJobs(pages: PageReader, stored: StoredJobs): Generator<string> {
  const jobs = new SpaceJobs(pages, stored);
  yield* flawsOfPages(pages, stored.top);
  if (stored.queues.length === 0 && stored.top.count !== jobs.receiptCount)
    yield 'a space keeps something of ended jobs';
  for (const facts of stored.queues) {
    const lists = JOB_STATES.map((state) => jobs.queue(facts.name, 0).list(state, '', Number.POSITIVE_INFINITY));
    const [counts, told] = [lists.map(({ length }) => length), JOB_STATES.map((state) => facts[state])];
    if (`${counts}` !== `${told}`) yield `a queue has ${counts} jobs, and its root says ${told}`;
    if (Math.max(...counts) === 0) yield 'a queue without jobs is stored';
    if (facts.perSpace !== 0 && facts.running > facts.perSpace) yield `${facts.running} jobs of a space run at once`;
    const lined = lists.flat().filter(({ key, range }) => key !== '' && range !== 'failed' && range !== 'held');
    for (const [key, line] of Map.groupBy(lined, (job) => job.key)) {
      const { length } = line.filter(({ range }) => range !== 'behind');
      if (length !== 1) yield `${length} jobs with the key ${key} are running or next`;
    }
  }
}
