import { CollectionType } from '@memdb/protocol';
import { AtomicDatabase } from './atomic-database.js';
import { BucketKeys } from './buckets/bucket-keys.js';
import {
  type Collection,
  collectionOfTop,
  type DatabaseFacts,
  type JournalledCollection,
  withFieldTimes,
} from './collection.js';
import { Entry } from './entry.js';
import { pagesOfJournal } from './journal.js';
import type { KeyOrder } from './key-order.js';
import { DatabaseTree } from './old-format/database-tree.js';
import { TreeKeys } from './old-format/tree-keys.js';
import { OneKey } from './one-key.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import { Tree } from './tree.js';
import { PageBodyBuilder, PageBodyParser, type TreeNode } from './tree-node.js';
import { runToEnd, type Sliced } from './work.js';
import type { WorkingSet } from './working-set.js';

/** A database without keys. It has buckets unless `seed` is empty. */
export function emptyDatabase(pages: PageReader, seed: string): AtomicDatabase {
  return new AtomicDatabase(pages, undefined, (generation) =>
    seed === '' ? TreeKeys.empty(pages, generation) : new BucketKeys(pages, seed, generation),
  );
}

/**
 * Opens a stored collection, and replays its journal. Everything that reads elements goes through this. `earlier` are keys of
 * the same collection that are given up, and may spare some work. So may the `order` of such keys.
 */
export function* opening(
  collection: Collection,
  pages: PageReader,
  earlier?: WorkingSet,
  order?: KeyOrder,
): Sliced<WorkingSet> {
  const hasBuckets = collection.top === undefined && collection.facts.seed !== '';
  const keys = hasBuckets ? yield* openingBuckets(collection, pages, earlier, order) : openTree(collection, pages);
  const [tree, earlierTree] = [keys, earlier].map((one) => one instanceof AtomicDatabase && one.keys);
  if (tree instanceof TreeKeys && earlierTree instanceof TreeKeys) tree.inheritUses(earlierTree);
  if (collection.top === undefined) yield* keys.replay(collection, pagesOfJournal(collection.levels));
  return keys;
}

function* openingBuckets(
  stored: JournalledCollection,
  pages: PageReader,
  earlier: WorkingSet | undefined,
  order: KeyOrder | undefined,
): Sliced<WorkingSet> {
  const database = new AtomicDatabase(
    pages,
    stored,
    (generation) => new BucketKeys(pages, stored.facts.seed, generation),
  );
  const known = earlier instanceof AtomicDatabase && earlier.keys instanceof BucketKeys ? earlier.keys : undefined;
  const keys = database.keys as BucketKeys;
  if (order !== undefined && !stored.facts.isConverting) keys.inherit(order);
  yield* keys.reading(stored, known);
  return database;
}

function openTree(stored: Collection, pages: PageReader): WorkingSet {
  const top = stored.top ?? new PageBodyParser(pages.body(stored.base)).node();
  if (stored.type !== CollectionType.database)
    return new OneKey(pages, Entry.ofTree(stored.type, new Tree(pages, top), 0), stored);
  const facts = factsOf(stored, pages);
  return new AtomicDatabase(pages, stored, (generation) =>
    new TreeKeys(pages, new DatabaseTree(pages, top), facts.treeEndPosition, generation).setCounts(facts, stored.bytes),
  );
}

/** Like `opening`, from keys that lack only these last pages of the journal, or will once they are open. */
export function* catchingUp(
  earlier: WorkingSet | Sliced<WorkingSet>,
  collection: JournalledCollection,
  names: readonly string[],
): Sliced<WorkingSet> {
  const keys = 'next' in earlier ? yield* earlier : earlier;
  yield* keys.replay(collection, names);
  return keys;
}

export function open(collection: Collection, pages: PageReader, earlier?: WorkingSet): WorkingSet {
  return runToEnd(opening(collection, pages, earlier));
}

/** The facts of an atomic database, without a replay. */
export function factsOf(collection: Collection, pages: PageReader): DatabaseFacts {
  return collection.top === undefined ? collection.facts : new DatabaseTree(pages, collection.top).facts;
}

/**
 * Writes all changes at once. The keys must hold a collection that is a tree. With `mayJournal`, the root of an atomic database
 * gets the layout that has its facts. Hot path.
 */
export function writeWhole(keys: WorkingSet, writer: PageWriter, mayJournal: boolean): Collection {
  const { type } = keys;
  const top = runToEnd(keys.beginCheckpoint(writer, { bucketBytes: 0, memoryPressure: 0 })) as TreeNode;
  if (!mayJournal || type !== CollectionType.database)
    return withFieldTimes(collectionOfTop(type, top), keys.fieldTimes);
  const base = writer.write(new PageBodyBuilder().node(top).body);
  return { type, bytes: keys.bytes, top: undefined, base, levels: [], facts: keys.facts };
}
