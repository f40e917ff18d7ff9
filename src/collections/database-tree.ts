import { RESTORE_MARKER } from '../model/database-prefix.js';
import type { DatabaseFacts } from './collection.js';
import { type Entry, loadEntry, storeEntry } from './entry.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import { NUMBER_BYTES, sortableNumber, sortableNumberAt } from './sortable-number.js';
import { Tree } from './tree.js';
import { type Change, merging } from './tree-merge.js';
import type { TreeNode } from './tree-node.js';
import { TreeSearch } from './tree-search.js';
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
  readonly #search: TreeSearch;

  constructor(pages: PageReader, top?: TreeNode) {
    this.#pages = pages;
    this.#tree = new Tree(pages, top);
    this.#search = new TreeSearch(this.top, pages);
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
    const stored = this.#tree.count === 0 ? undefined : this.#search.find(BY_NAME + name);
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

  /** Writes a tree that has the changes too. */
  *writingWith({ byCreation, byExpiry, byName }: DatabaseChanges, writer: PageWriter): Sliced<DatabaseTree> {
    const { work } = this.#pages;
    const changes = inTreeOrder(
      yield* sorted(byCreation, comparePositions, work),
      yield* sorted(byExpiry, compareExpiries, work),
      yield* sorted(byName, compareNames, work),
      writer,
    );
    return new DatabaseTree(this.#pages, yield* merging(this.top, changes, writer));
  }
}

interface NamedEntry {
  readonly name: string;
  readonly entry: Entry;
}

/** A key enters or leaves one of the first two ranges. */
interface IndexChange {
  readonly name: string;
  readonly number: number;
  readonly adds: boolean;
}

/** What a checkpoint changes in the three ranges. */
export class DatabaseChanges {
  readonly byCreation: IndexChange[] = [];
  readonly byExpiry: IndexChange[] = [];
  readonly byName: NamedEntry[] = [];

  /** Call once for a key, with the numbers that the tree has for it, or 0. The nodes below its top must be written. */
  add(name: string, entry: Entry, position: number, dueMs: number): void {
    this.byName.push({ name, entry });
    addIndexChanges(this.byCreation, name, position, entry.position);
    addIndexChanges(this.byExpiry, name, dueMs, entry.dueMs);
  }
}

function addIndexChanges(changes: IndexChange[], name: string, before: number, after: number): void {
  if (before === after) return;
  if (before !== 0) changes.push({ name, number: before, adds: false });
  if (after !== 0) changes.push({ name, number: after, adds: true });
}

const compareNames = (one: NamedEntry, other: NamedEntry): number => (one.name < other.name ? -1 : 1);
/** A position is given up before it is taken. */
const comparePositions = (one: IndexChange, other: IndexChange): number =>
  one.number - other.number || (one.adds ? 1 : -1);
const compareExpiries = (one: IndexChange, other: IndexChange): number =>
  (one.number === other.number ? one.name < other.name : one.number < other.number) ? -1 : 1;

function* inTreeOrder(
  byCreation: readonly IndexChange[],
  byExpiry: readonly IndexChange[],
  byName: readonly NamedEntry[],
  writer: PageWriter,
): Generator<Change, void> {
  for (const { name, number, adds } of byCreation)
    yield { key: BY_CREATION + sortableNumber(number), value: adds ? name : undefined };
  for (const { name, number, adds } of byExpiry)
    yield { key: BY_EXPIRY + sortableNumber(number) + name, value: adds ? '' : undefined };
  for (const { name, entry } of byName)
    yield { key: BY_NAME + name, value: entry.exists ? storeEntry(entry, writer) : undefined };
}

/** The number after the first character of a key of the tree. */
function numberAt(key: string): number {
  return sortableNumberAt(key, 1);
}
