import { ABOVE_ALL_NAMES, boundAbovePrefix, INDEX_LIMITS, type NameInterval } from '@memdb/protocol';
import { type Entry, STRING_TYPE } from '../entry.js';
import type { PageReader } from '../page-reader.js';
import type { Tree } from '../tree.js';
import type { UndoLog } from '../undo-log.js';
import { PageTooLongError } from '../working-set.js';
import { FIELDS_END, fieldsOf, type IndexDefinition, isRowName, parseDefinition } from './index-definition.js';
import { NULL_FIELD } from './index-fields.js';
import { membersOf } from './json-members.js';
import { SpaceRange } from './space-range.js';

const { definitions: DEFINITIONS, indexEntries: ENTRIES } = SpaceRange;
/** The value of an entry of a unique index that has a null field, and so is never a duplicate. Other entries have none. */
const HAS_NULL = 'n';
/** The fuel for scanning a byte of a row, and for which a step of a build goes on. */
const [FUEL_PER_BYTE, BUILD_FUEL] = [1, 2_000_000];
/** A long value that has no brace among its first bytes is no row, and need not be read. */
const MAY_BE_OBJECT = /^\s*(?:\{|$)/;

/** What indexes need of `SpaceKeys`. */
export interface IndexedKeys {
  readonly pages: PageReader;
  readonly tree: Tree;
  readonly pageBytesMax: number;
  bytes: number;
  find(name: string): Entry;
  peek(name: string): Entry;
  rankOf(bound: string): number;
  ranksOf(names: NameInterval): [from: number, to: number];
  nameAt(rank: number): string | undefined;
  beginChange(version: number, undo: UndoLog): void;
}

export interface Index {
  readonly definition: IndexDefinition;
  /** What the keys of its entries begin with. Their rest is their **position**. */
  readonly start: string;
  /** The name of the next key that the build looks at; empty if the index is complete. */
  readonly next: string;
}

/** A row's entry in an index. */
export interface IndexEntry {
  readonly index: Index;
  readonly key: string;
  readonly value: string;
}

export interface Duplicate {
  readonly definition: IndexDefinition;
  readonly name: string;
  readonly rival: string;
}

const NO_ENTRIES: readonly IndexEntry[] = [];

/** The name of the row that has this key or position in an index. */
export function rowNameOf({ definition }: Index, key: string): string {
  return definition.prefix + key.slice(key.lastIndexOf(FIELDS_END) + 1);
}

/**
 * The indexes of a space, for one round (docs/design/indexes.md). A write only notes its row's entries. `settle` changes them when the
 * command has ended, so that two rows can swap their unique values, and a value may be written in several steps. Hot path.
 */
export class SpaceIndexes {
  readonly #keys: IndexedKeys;
  #all: readonly Index[] | undefined;
  /** The keys of tables that were written since `settle`, with the entries that they have in the tree. */
  #unsettled: Map<string, readonly IndexEntry[]> = new Map();
  /** What `settle` has added to unique indexes since `takeDuplicate`. */
  #unchecked: readonly IndexEntry[] = NO_ENTRIES;

  constructor(keys: IndexedKeys) {
    this.#keys = keys;
  }

  get all(): readonly Index[] {
    if (this.#all !== undefined) return this.#all;
    const { tree } = this.#keys;
    const all: Index[] = [];
    tree.each(tree.rankOf(DEFINITIONS), tree.count, (key, value) => {
      if (key[0] !== DEFINITIONS) return false;
      const definition = parseDefinition(key.slice(1)) as IndexDefinition;
      return all.push({ definition, start: ENTRIES + value[0], next: value.slice(1) });
    });
    this.#all = all;
    return all;
  }

  find({ text }: IndexDefinition): Index | undefined {
    return this.all.find(({ definition }) => definition.text === text);
  }

  /** The ranks in the tree of the entries at these positions. */
  ranksOf(
    { start }: Index,
    { from, to }: NameInterval = { from: '', to: ABOVE_ALL_NAMES },
  ): [from: number, to: number] {
    const { tree } = this.#keys;
    const first = tree.rankOf(start + from);
    return [first, from < to ? tree.rankOf(to === ABOVE_ALL_NAMES ? boundAbovePrefix(start) : start + to) : first];
  }

  /** The entries that a key with this content has in these indexes. */
  entriesOf(name: string, entry: Entry, indexes: readonly Index[] = this.all): readonly IndexEntry[] {
    const ofTable = entry.type === STRING_TYPE ? indexes.filter(({ definition }) => isRowName(definition, name)) : [];
    if (ofTable.length === 0 || (entry.tree !== undefined && !MAY_BE_OBJECT.test(entry.slice(0, 1)))) return NO_ENTRIES;
    this.#keys.pages.work.spend(entry.bytes * FUEL_PER_BYTE);
    const json = entry.text;
    const members = membersOf(json);
    if (members === undefined) return NO_ENTRIES;
    return ofTable.map((index) => {
      const { definition, start } = index;
      const fields = fieldsOf(definition, json, members);
      const key = start + fields.join('') + FIELDS_END + name.slice(definition.prefix.length);
      return { index, key, value: definition.isUnique && fields.includes(NULL_FIELD) ? HAS_NULL : '' };
    });
  }

  /** Call before a key changes that holds `last`. */
  beforeWrite(name: string, last: Entry, undo: UndoLog): void {
    if (this.#unsettled.has(name) || !this.all.some(({ definition }) => name.startsWith(definition.prefix))) return;
    this.#unsettled.set(name, this.entriesOf(name, last));
    undo.add(deleteFrom, this.#unsettled, name, undefined, undefined);
  }

  /** Gives the written rows their entries, also in an index that is being built. Whatever reads an index calls it first. */
  settle(version: number, undo: UndoLog): void {
    const unsettled = this.#unsettled;
    if (unsettled.size === 0) return;
    this.#change(version, undo, () => {
      const { tree } = this.#keys;
      const unchecked = [...this.#unchecked];
      this.#unsettled = new Map();
      for (const [name, before] of unsettled) {
        const entry = this.#keys.find(name);
        const after = this.entriesOf(name, entry);
        for (const { key } of before) if (!after.some((one) => one.key === key)) tree.delete(key);
        for (const added of after) {
          if (before.some(({ key }) => key === added.key)) continue;
          tree.put(added.key, added.value);
          if (added.index.definition.isUnique && added.value !== HAS_NULL) unchecked.push(added);
        }
        // No page may keep a deleted name.
        if (!entry.exists)
          for (const index of this.all) if (index.next === name) this.#placeBuild(index, this.#keys.rankOf(name));
      }
      this.#unchecked = unchecked;
    });
  }

  /** An entry that the last command has added to a unique index, although a living row has the same fields. */
  takeDuplicate(isLiving: (name: string) => boolean): Duplicate | undefined {
    const { tree } = this.#keys;
    const unchecked = this.#unchecked;
    this.#unchecked = NO_ENTRIES;
    for (const { index, key } of unchecked) {
      const fields = key.slice(0, key.lastIndexOf(FIELDS_END) + 1);
      const names: string[] = [];
      tree.eachKey(
        tree.rankOf(fields),
        tree.count,
        (other) => other.startsWith(fields) && names.push(rowNameOf(index, other)),
      );
      const name = rowNameOf(index, key);
      const rival = names.includes(name) ? names.find((other) => other !== name && isLiving(other)) : undefined;
      if (rival !== undefined) return { definition: index.definition, name, rival };
    }
    return undefined;
  }

  /** The old duplicates among up to `most` entries from a position on, and the position at which the search goes on. */
  duplicatesFrom(index: Index, from: string, most: number): { pairs: [string, string][]; next: string | undefined } {
    const [first, end] = this.ranksOf(index, { from, to: ABOVE_ALL_NAMES });
    const pairs: [string, string][] = [];
    let last = '';
    this.#keys.tree.each(first, Math.min(end, first + most), (key, value) => {
      const fields = key.slice(0, key.lastIndexOf(FIELDS_END) + 1);
      if (value !== HAS_NULL && last.startsWith(fields)) pairs.push([rowNameOf(index, last), rowNameOf(index, key)]);
      last = key;
    });
    return { pairs, next: first + most < end ? last.slice(index.start.length) : undefined };
  }

  /** Stores a definition unless it is there, and looks at up to `most` further keys. Returns whether the index is complete. */
  build(definition: IndexDefinition, most: number, version: number, undo: UndoLog): boolean {
    const keys = this.#keys;
    const { work } = keys.pages;
    this.settle(version, undo);
    this.#change(version, undo, () => {
      const index = this.find(definition) ?? this.#newIndex(definition);
      const [first, end] = keys.ranksOf({ from: index.next, to: definition.table.to });
      const names: string[] = [];
      const fuelEnd = work.spent + BUILD_FUEL;
      let done = 0;
      keys.tree.eachKey(first, Math.min(end, first + most), (key) => names.push(key.slice(1)));
      for (; done < names.length && work.spent < fuelEnd; done++)
        for (const { key, value } of this.entriesOf(names[done], keys.peek(names[done]), [index]))
          keys.tree.put(key, value);
      this.#placeBuild(index, first + done);
    });
    return this.find(definition)?.next === '';
  }

  #newIndex(definition: IndexDefinition): Index {
    const starts = Array.from({ length: INDEX_LIMITS.indexes }, (_, number) => ENTRIES + String.fromCharCode(number));
    const start = starts.find((one) => this.all.every((index) => index.start !== one)) as string;
    return { definition, start, next: definition.prefix };
  }

  /** Stores that the build goes on at the key with this rank. */
  #placeBuild({ definition, start }: Index, rank: number): void {
    const name = this.#keys.nameAt(rank);
    this.#keys.tree.put(DEFINITIONS + definition.text, start[1] + (name?.startsWith(definition.prefix) ? name : ''));
    this.#all = undefined;
  }

  /** It drops whole subtrees without reading them. */
  remove(index: Index, version: number, undo: UndoLog): void {
    const { tree } = this.#keys;
    this.settle(version, undo);
    this.#change(version, undo, () => {
      tree.cut(...this.ranksOf(index));
      tree.delete(DEFINITIONS + index.definition.text);
      this.#all = undefined;
    });
  }

  /** Lets `run` change the tree and this object, and counts the bytes. */
  #change(version: number, undo: UndoLog, run: () => void): void {
    const keys = this.#keys;
    const { tree, bytes } = keys;
    const [all, unsettled, treeBytes] = [this.#all, this.#unsettled, tree.bytes];
    keys.beginChange(version, undo);
    undo.addClosure(() => {
      this.#all = all;
      this.#unsettled = unsettled;
      this.#unchecked = NO_ENTRIES;
      keys.bytes = bytes;
    });
    run();
    keys.bytes += tree.bytes - treeBytes;
    if (tree.longestPageBytes > keys.pageBytesMax) throw new PageTooLongError();
  }
}

function deleteFrom(map: Map<string, unknown>, name: string): void {
  map.delete(name);
}
