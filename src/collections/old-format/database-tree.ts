import { RESTORE_MARKER } from '../../model/database-prefix.js';
import type { DatabaseFacts } from '../collection.js';
import { decodeFields, Entry, STRING_TYPE } from '../entry.js';
import type { PageReader } from '../page-reader.js';
import type { PageWriter } from '../page-writer.js';
import { NUMBER_BYTES, sortableNumber, sortableNumberAt } from '../sortable-number.js';
import { Tree } from '../tree.js';
import {
  CHILDLESS_PAGE_PREFIX,
  type LeafValue,
  PageBodyBuilder,
  PageBodyParser,
  type TreeNode,
  varint,
} from '../tree-node.js';
import { type Sliced, sorted, WORK_COSTS, type Work } from '../work.js';
import { type Change, merging } from './tree-merge.js';

/**
 * The first characters of the tree's three ranges, in their order: keys by the order of their creation, keys by their
 * expiry, and the keys themselves with their contents.
 */
const [BY_CREATION, BY_EXPIRY] = ['c', 'e'];
export const BY_NAME = 'k';
/** About the length of an entry's fields. */
const FIELDS_BYTES = 12;

/** About the bytes that a key adds to the tree. Hot path. */
export function bytesInTree(name: string, entry: Entry): number {
  const indexBytes = (entry.dueMs === 0 ? 1 : 2) * (1 + NUMBER_BYTES + name.length);
  return indexBytes + 1 + name.length + entry.bytes + (entry.tree === undefined ? FIELDS_BYTES : 0);
}

/** The keys of an atomic database of cluster format 3 or 4, as its last checkpoint has written them (docs/design/log-format.md#atomic-databases). */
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
    return {
      keys,
      expiring,
      dueMs,
      isRestoring,
      seed: '',
      isConverting: false,
      nextPosition,
      treeEndPosition: nextPosition,
    };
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

  /** Writes a tree that has the changes too. */
  *writingWith({ byCreation, keys }: DatabaseChanges, writer: PageWriter): Sliced<DatabaseTree> {
    const { work } = this.#pages;
    const byName = yield* sorted(keys, compareNames, work);
    // In this order, keys with the same time need no comparison of their names.
    const byExpiry = new IndexChanges();
    for (const [at, { name, entry, dueMs }] of byName.entries()) {
      byExpiry.add(name, dueMs, entry.dueMs);
      work.spent += WORK_COSTS.visit;
      if (at % 128 === 0) yield;
    }
    yield* byCreation.sort(work, true);
    yield* byExpiry.sort(work, false);
    const changes = inTreeOrder(byCreation, byExpiry, byName, writer);
    return new DatabaseTree(this.#pages, yield* merging(this.top, changes, writer));
  }
}

interface ChangedKey {
  readonly name: string;
  readonly entry: Entry;
  /** What the tree has for it. */
  readonly dueMs: number;
}

/** The keys that enter or leave one of the first two ranges. An object for each would make sorting wait for memory. */
class IndexChanges {
  readonly names: string[] = [];
  /** Negative for a key that leaves. */
  readonly numbers: number[] = [];
  /** Indexes into both. */
  order: number[] = [];

  add(name: string, before: number, after: number): void {
    if (before === after) return;
    if (before !== 0) this.#push(name, -before);
    if (after !== 0) this.#push(name, after);
  }

  #push(name: string, number: number): void {
    this.order.push(this.names.push(name) - 1);
    this.numbers.push(number);
  }

  /** Equal numbers keep their order, unless they are `unique`: such a number is given up before it is taken. */
  *sort(work: Work, areUnique: boolean): Sliced<void> {
    const { numbers } = this;
    const compare = (one: number, other: number): number => {
      const order = Math.abs(numbers[one]) - Math.abs(numbers[other]);
      return Math.sign(order === 0 && areUnique ? numbers[one] - numbers[other] : order);
    };
    this.order = yield* sorted(this.order, compare, work);
  }
}

/** What a checkpoint changes in the three ranges. */
export class DatabaseChanges {
  readonly byCreation: IndexChanges = new IndexChanges();
  readonly keys: ChangedKey[] = [];

  /** Call once for a key, with the numbers that the tree has for it, or 0. The nodes below its top must be written. */
  add(name: string, entry: Entry, position: number, dueMs: number): void {
    this.keys.push({ name, entry, dueMs });
    this.byCreation.add(name, position, entry.position);
  }
}

const compareNames = (one: ChangedKey, other: ChangedKey): number => (one.name < other.name ? -1 : 1);

function* inTreeOrder(
  byCreation: IndexChanges,
  byExpiry: IndexChanges,
  byName: readonly ChangedKey[],
  writer: PageWriter,
): Generator<Change, void> {
  for (const at of byCreation.order) {
    const number = byCreation.numbers[at];
    yield { key: BY_CREATION + sortableNumber(Math.abs(number)), value: number > 0 ? byCreation.names[at] : undefined };
  }
  for (const at of byExpiry.order) {
    const number = byExpiry.numbers[at];
    yield {
      key: BY_EXPIRY + sortableNumber(Math.abs(number)) + byExpiry.names[at],
      value: number > 0 ? '' : undefined,
    };
  }
  for (const { name, entry } of byName)
    yield { key: BY_NAME + name, value: entry.exists ? storeEntry(entry, writer) : undefined };
}

/** The number after the first character of a key of the tree. */
function numberAt(key: string): number {
  return sortableNumberAt(key, 1);
}

/**
 * The value of an entry in the tree. A collection is a page with the top of its own tree, so renaming, copying or deleting it
 * touches no element. The nodes below must be written.
 */
function storeEntry(entry: Entry, writer: PageWriter): LeafValue {
  const { tree, bytes } = entry;
  const fields = [entry.storedType, entry.version, entry.expiresAtMs, entry.position].map(varint).join('');
  if (tree === undefined) return fields + entry.text;
  return { name: writer.write(new PageBodyBuilder().text(fields).node(tree.top).body), length: bytes };
}

/** Reads what `storeEntry` has returned. Throws if it is malformed. */
export function loadEntry(stored: LeafValue, pages: PageReader): Entry {
  const body = new PageBodyParser(
    typeof stored === 'string' ? CHILDLESS_PAGE_PREFIX + stored : pages.body(stored.name),
  );
  return decodeFields(body, (type, expiresAtMs) =>
    type === STRING_TYPE
      ? Entry.ofString(body.rest(), expiresAtMs)
      : Entry.ofTree(type, new Tree(pages, body.node()), expiresAtMs),
  );
}
