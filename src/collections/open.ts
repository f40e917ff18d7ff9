import { CollectionType } from '@memdb/protocol';
import { AtomicDatabase } from './atomic-database.js';
import type { JournalledCollection } from './collection.js';
import { type Collection, type DatabaseFacts, withFieldTimes } from './collection.js';
import { DatabaseTree } from './database-tree.js';
import { Entry } from './entry.js';
import { pagesOfJournal } from './journal.js';
import { OneKey } from './one-key.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import { Tree } from './tree.js';
import { PageBodyBuilder, PageBodyParser } from './tree-node.js';
import { runToEnd, type Sliced } from './work.js';
import type { WorkingSet } from './working-set.js';

/** Opens a stored collection, and replays its journal. Everything that reads elements goes through this. */
export function* opening(collection: Collection, pages: PageReader): Sliced<WorkingSet> {
  const { type } = collection;
  const top = collection.top ?? new PageBodyParser(pages.body(collection.base)).node();
  const keys =
    type === CollectionType.database
      ? new AtomicDatabase(pages, collection, top)
      : new OneKey(pages, Entry.ofTree(type, new Tree(pages, top), 0), collection);
  if (collection.top === undefined) yield* keys.replay(collection, pagesOfJournal(collection.levels));
  return keys;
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

export function open(collection: Collection, pages: PageReader): WorkingSet {
  return runToEnd(opening(collection, pages));
}

/** The facts of an atomic database, without a replay. */
export function factsOf(collection: Collection, pages: PageReader): DatabaseFacts {
  return collection.top === undefined ? collection.facts : new DatabaseTree(pages, collection.top).facts;
}

/**
 * Writes all changes at once. The keys must hold a collection. With `mayJournal`, the root of an atomic database gets
 * the layout that has its facts. Hot path.
 */
export function writeWhole(keys: WorkingSet, writer: PageWriter, mayJournal: boolean): Collection {
  const { type } = keys;
  const top = runToEnd(keys.beginCheckpoint(writer));
  if (!mayJournal || type !== CollectionType.database)
    return withFieldTimes({ type, bytes: top.size, top }, keys.fieldTimes);
  const base = writer.write(new PageBodyBuilder().node(top).body);
  return { type, bytes: keys.bytes, top: undefined, base, levels: [], facts: keys.facts };
}
