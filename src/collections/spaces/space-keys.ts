import { ABOVE_ALL_NAMES, capabilitiesOf, type NameInterval, STORED_KEY_BYTES_MAX, textBytes } from '@memdb/protocol';
import type { NameVisitor } from '../../model/ordered-names/leaf-entries.js';
import type { MarkedSpaceFacts, SpaceFacts } from '../collection.js';
import { DatabaseKeys, type NamesPage } from '../database-keys.js';
import { Entry, STRING_TYPE } from '../entry.js';
import type { PageReader } from '../page-reader.js';
import type { PageWriter } from '../page-writer.js';
import { NUMBER_BYTES, sortableNumber, sortableNumberAt } from '../sortable-number.js';
import { Tree } from '../tree.js';
import { type LeafValue, PageBodyBuilder, PageBodyParser, type TreeNode, varint } from '../tree-node.js';
import type { UndoLog } from '../undo-log.js';
import { fuelToStore, type Sliced } from '../work.js';
import { PageTooLongError } from '../working-set.js';
import {
  coldestOf,
  HOT_BYTES_MAX,
  HOT_KEYS_MAX,
  type HotKeys,
  indexOfHot,
  markOfHot,
  withHot,
  withoutHot,
} from './hot-keys.js';
import { SpaceIndexes } from './space-indexes.js';
import { SpaceRange } from './space-range.js';
import { highestMark } from './tree-marks.js';

const { expiries: BY_EXPIRY, names: BY_NAME } = SpaceRange;
/** The name that stands for the page of a collection until its round writes it. */
const UNWRITTEN = '';
/** What the tree has in the place of a hot key's value. */
const IN_ROOT = '';
const ABSENT: Entry = Entry.absent();
const NO_LAYOUT = { seed: '', isConverting: false };
const NO_SPACE: SpaceFacts = { bytes: 0, firstVersion: 0, versionFloor: 0, baseVersion: 0, marked: undefined };

/** The version of a key for which the tree stores this number (docs/design/spaces.md#versions). */
export function versionOfNumber(stored: number, firstVersion: number, versionFloor: number): number {
  return firstVersion + Math.max(0, stored - versionFloor);
}

/** The keys of a space: one tree in the order of their names, whose top lies in the root (docs/design/spaces.md). Hot path. */
export class SpaceKeys extends DatabaseKeys {
  readonly layout: DatabaseKeys['layout'] = NO_LAYOUT;
  /** A write that would need a longer page throws `PageTooLongError`. */
  pageBytesMax: number = Number.POSITIVE_INFINITY;
  /** The counter of the space's stamp before the running operation. No key had a higher version, and each later write gives one. */
  stampCounter = 0;
  /** The cluster's format, which says what a round may store. */
  format = 0;
  readonly pages: PageReader;
  readonly tree: Tree;
  /** Undefined only if the space has no index. */
  indexes: SpaceIndexes | undefined;
  /** The keys that this round has read or written. Commands change the tree of a collection in place. */
  readonly #entries: Map<string, Entry> = new Map();
  /** Its bytes and its number of index entries are those at the opening. */
  #facts: SpaceFacts;

  constructor(pages: PageReader, top?: TreeNode, facts: SpaceFacts = NO_SPACE, hasExpiries = false) {
    super();
    const indexEntries = facts.marked?.indexEntries ?? 0;
    this.pages = pages;
    this.tree = new Tree(pages, top);
    this.expiring = hasExpiries ? this.tree.rankOf(BY_NAME) : 0;
    this.count = this.tree.count - this.expiring - indexEntries;
    this.bytes = facts.bytes;
    this.indexes = indexEntries === 0 ? undefined : new SpaceIndexes(this);
    this.#facts = facts;
  }

  get facts(): SpaceFacts {
    const { firstVersion, versionFloor, baseVersion, marked } = this.#facts;
    const indexEntries = this.tree.count - this.expiring - this.count;
    return {
      bytes: this.bytes,
      firstVersion,
      versionFloor,
      baseVersion,
      marked: marked && { lastGap: marked.lastGap, indexEntries, hot: marked.hot },
    };
  }

  /** Whether writes leave marks. A space that has got them keeps them, also at a node that has not heard of the format yet. */
  get writesMarks(): boolean {
    return this.#facts.marked !== undefined || capabilitiesOf(this.format).markedSpaces;
  }

  /** Whether the next change gives it its first marks. */
  get awaitsMarks(): boolean {
    return this.#facts.marked === undefined && this.writesMarks;
  }

  /** Changes after this version have a higher mark. It is -1 if some of them may have none. */
  markOf(version: number): number {
    const { firstVersion, versionFloor } = this.#facts;
    return version < this.#unmarkedVersion ? -1 : versionFloor + version - firstVersion + 1;
  }

  /** The version of a mark. The mark 0 stands for the latest version that can have left none. */
  versionOf(mark: number): number {
    const { firstVersion, versionFloor } = this.#facts;
    return Math.max(this.#unmarkedVersion, firstVersion + mark - 1 - versionFloor);
  }

  get #unmarkedVersion(): number {
    const { marked, baseVersion } = this.#facts;
    return marked === undefined ? Math.max(baseVersion, this.stampCounter) : baseVersion;
  }

  /** The highest version among the entries of the tree with these ranks. */
  highestVersion(from: number, to: number): number {
    const { tree, hot } = this;
    let highest = highestMark(this.pages, tree.top, 'versions', from, to);
    if (hot === undefined || from >= Math.min(to, this.expiring + this.count)) return this.versionOf(highest);
    const [first, last] = [tree.keyAt(from) as string, tree.keyAt(to - 1) as string];
    for (const [at, key] of hot.keys.entries())
      if (key >= first && key <= last) highest = Math.max(highest, markOfHot(hot, at));
    return this.versionOf(highest);
  }

  /** The top of a tree in which the hot keys have their marks too, as far as those are above `since`. */
  topWithMarksAbove(since: number): TreeNode {
    const { hot } = this;
    if (hot === undefined) return this.tree.top;
    const fork = this.tree.fork();
    for (const [at, key] of hot.keys.entries()) {
      fork.versionMark = markOfHot(hot, at);
      if (fork.versionMark > since) fork.putStored(key, IN_ROOT, -1, true);
    }
    return fork.top;
  }

  get hot(): HotKeys {
    return this.#facts.marked?.hot;
  }

  #setHot(hot: HotKeys): void {
    const { bytes, firstVersion, versionFloor, baseVersion, marked } = this.#facts;
    const { lastGap, indexEntries } = marked as MarkedSpaceFacts;
    this.#facts = { bytes, firstVersion, versionFloor, baseVersion, marked: { lastGap, indexEntries, hot } };
  }

  /** Like `Tree.storedValueOf`, also of a hot key. */
  #storedValueOf(name: string): LeafValue | undefined {
    const { tree, hot } = this;
    const key = BY_NAME + name;
    const at = indexOfHot(hot, key);
    if (hot === undefined || at < 0) return tree.storedValueOf(key);
    tree.foundMark = markOfHot(hot, at);
    return hot.items[at] as string;
  }

  /** The key must exist. Unlike `find`, it reads no value, and may give a key without a mark a later version. */
  versionOfKey(name: string): number {
    this.#storedValueOf(name);
    return this.versionOf(this.tree.foundMark);
  }

  /** The highest mark of the gaps before the keys with the ranks `from` to `last`. The rank behind the last key has one too. */
  highestGapMark(from: number, last: number = from): number {
    const end = this.expiring + this.count;
    const mark = highestMark(this.pages, this.tree.top, 'gaps', from, Math.min(last + 1, end));
    return last < end ? mark : Math.max(mark, this.#facts.marked?.lastGap ?? 0);
  }

  /** An absent key of this name has not been deleted in a later version. */
  deletedVersionOf(name: string): number {
    const { marked, baseVersion } = this.#facts;
    return marked === undefined ? baseVersion : this.versionOf(this.highestGapMark(this.rankOf(name)));
  }

  /** Call before each change of the tree, whose puts then get the mark of this version. */
  beginChange(version: number, undo: UndoLog): void {
    const { tree } = this;
    const facts = this.#facts;
    undo.add(SpaceKeys.#takeTreeBack, this, tree.freeze(), facts, undefined);
    if (facts.firstVersion === 0) this.#facts = { ...facts, firstVersion: version, baseVersion: version };
    if (this.awaitsMarks)
      this.#facts = { ...this.#facts, baseVersion: this.#unmarkedVersion, marked: { lastGap: 0, indexEntries: 0 } };
    tree.versionMark = this.#facts.marked === undefined ? 0 : this.markOf(version);
    tree.gapMark = tree.longestPageBytes = 0;
  }

  static readonly #takeTreeBack = (keys: SpaceKeys, top: TreeNode, facts: SpaceFacts): void => {
    keys.tree.top = top;
    keys.#facts = facts;
  };

  find(name: string): Entry {
    const entry = this.peek(name);
    this.#entries.set(name, entry);
    return entry;
  }

  /** Like `find`, but keeps nothing. A question about many keys must not hold all their values. */
  peek(name: string): Entry {
    // Hashing the name would cost a page of rows a twentieth of its time.
    const known = this.#entries.size === 0 ? undefined : this.#entries.get(name);
    if (known !== undefined) return known;
    const stored = this.#storedValueOf(name);
    return stored === undefined ? ABSENT : this.#decode(stored, this.tree.foundMark);
  }

  /** An entry without a mark has its version in its value. */
  #decode(stored: LeafValue, mark: number): Entry {
    const { pages } = this;
    const { firstVersion, versionFloor } = this.#facts;
    const body =
      typeof stored === 'string' ? new PageBodyParser(stored, false) : new PageBodyParser(pages.body(stored.name));
    const type = body.varint();
    const version = versionOfNumber(mark === 0 ? body.varint() : mark - 1, firstVersion, versionFloor);
    const expiresAtMs = body.varint();
    const entry =
      type === STRING_TYPE
        ? Entry.ofString(body.rest(), expiresAtMs)
        : Entry.ofTree(type, new Tree(pages, body.node()), expiresAtMs);
    entry.version = version;
    return entry;
  }

  #fieldsOf({ storedType, version, expiresAtMs }: Entry): string {
    const { firstVersion, versionFloor } = this.#facts;
    const stored = this.tree.versionMark === 0 ? varint(versionFloor + version - firstVersion) : '';
    return varint(storedType) + stored + varint(expiresAtMs);
  }

  protected store(name: string, entry: Entry, last: Entry, undo: UndoLog): boolean {
    if (name.length > STORED_KEY_BYTES_MAX) throw new PageTooLongError();
    const { tree } = this;
    this.indexes?.beforeWrite(name, last, undo);
    this.beginChange(entry.version, undo);
    undo.add(SpaceKeys.#takeEntryBack, this, name, last, undefined);
    this.#entries.set(name, entry);
    if (!(last.exists && this.#putInRoot(BY_NAME + name, entry, last))) {
      if (entry.exists) this.#put(name, entry, !last.exists);
      else this.#remove(name, entry.version);
    }
    if (last.dueMs !== entry.dueMs) {
      tree.versionMark = tree.gapMark = 0;
      if (last.dueMs !== 0) tree.delete(BY_EXPIRY + sortableNumber(last.dueMs) + name);
      if (entry.dueMs !== 0) tree.put(BY_EXPIRY + sortableNumber(entry.dueMs) + name, '');
    }
    if (entry.exists && tree.longestPageBytes > this.pageBytesMax) throw new PageTooLongError();
    return false;
  }

  /** Stores a short string that replaces `last`, if its key is hot or becomes so. Otherwise the key is no longer hot, and it returns false. */
  #putInRoot(key: string, entry: Entry, last: Entry): boolean {
    const { tree, hot } = this;
    const mark = tree.versionMark;
    const at = indexOfHot(hot, key);
    const isShort = entry.type === STRING_TYPE && entry.tree === undefined && entry.bytes < HOT_BYTES_MAX;
    const value = isShort ? this.#fieldsOf(entry) + entry.text : '';
    if (!isShort || key.length + value.length > HOT_BYTES_MAX) {
      if (at >= 0) this.#setHot(withoutHot(hot as TreeNode, at));
      return false;
    }
    if (at >= 0) this.pages.work.spend(fuelToStore(value.length));
    else if (mark === 0 || tree.top.isLeaf || !this.#makeRoomInRoot(this.markOf(last.version))) return false;
    else tree.put(key, IN_ROOT);
    this.#setHot(withHot(this.hot, key, value, mark));
    return true;
  }

  /**
   * A hot key gives way only to one that was written twice since its own last write, and between whose writes at most one branch of the
   * tree has changed. So keys that take turns, or are written at random, seldom move.
   */
  #makeRoomInRoot(lastMark: number): boolean {
    const { tree, hot } = this;
    if (hot === undefined || hot.count < HOT_KEYS_MAX) return true;
    const at = coldestOf(hot);
    const mark = tree.versionMark;
    const changed = tree.top.marked().versions.filter((version) => version > lastMark).length;
    if (lastMark <= markOfHot(hot, at) || changed > 1) return false;
    tree.versionMark = markOfHot(hot, at);
    tree.put(hot.keys[at], hot.items[at] as string);
    tree.versionMark = mark;
    this.#setHot(withoutHot(hot, at));
    return true;
  }

  #put(name: string, entry: Entry, isNew: boolean): void {
    const { tree } = this;
    // A new key divides a gap, and both parts keep its mark.
    if (isNew && this.highestGapMark(0, tree.count) !== 0) tree.gapMark = this.highestGapMark(this.rankOf(name));
    if (entry.tree === undefined) tree.put(BY_NAME + name, this.#fieldsOf(entry) + entry.text);
    else {
      this.pages.work.spend(fuelToStore(name.length));
      tree.putStored(BY_NAME + name, { name: UNWRITTEN, length: entry.bytes }, -1, true);
    }
  }

  #remove(name: string, version: number): void {
    const { tree } = this;
    const facts = this.#facts;
    const rank = this.rankOf(name);
    tree.cut(rank, rank + 1);
    if (facts.marked === undefined) this.#facts = { ...facts, baseVersion: version };
    else if (rank < this.expiring + this.count - 1) tree.markGap(rank, tree.versionMark);
    else this.#facts = { ...facts, marked: { ...facts.marked, lastGap: tree.versionMark } };
  }

  static readonly #takeEntryBack = (keys: SpaceKeys, name: string, last: Entry): void => {
    keys.#entries.set(name, last);
  };

  protected bytesOf(name: string, entry: Entry): number {
    return name.length + (entry.paged?.length ?? entry.bytes);
  }

  /** Writes all changed pages, and returns the top. A collection is a page with the top of its own tree. */
  *writing(writer: PageWriter): Sliced<TreeNode> {
    const { tree } = this;
    for (const [name, entry] of this.#entries) {
      if (entry.tree === undefined) continue;
      const stored = tree.storedValueOf(BY_NAME + name);
      if (typeof stored !== 'object' || stored.name !== UNWRITTEN) continue;
      const top = entry.tree.freeze();
      tree.versionMark = tree.foundMark;
      yield* writer.writingBelow(top);
      const page = writer.write(new PageBodyBuilder().text(this.#fieldsOf(entry)).node(top).body);
      tree.putStored(BY_NAME + name, { name: page, length: entry.bytes }, -1, true);
    }
    const top = this.#markedAsSpace(tree.freeze());
    yield* writer.writingBelow(top);
    return top;
  }

  /** The marks of the top say that the root has the facts of a marked space. */
  #markedAsSpace(top: TreeNode): TreeNode {
    if (top.marks !== undefined || this.#facts.marked === undefined) return top;
    const copy = top.copyFor(0);
    copy.marked();
    return copy;
  }

  emptied(): SpaceKeys {
    const { pages, pageBytesMax, stampCounter, format } = this;
    return Object.assign(new SpaceKeys(pages), { pageBytesMax, stampCounter, format });
  }

  use(): void {}

  get dueMs(): number {
    return this.expiring === 0 ? Number.POSITIVE_INFINITY : sortableNumberAt(this.tree.entryAt(0)[0], 1);
  }

  /** The names of up to `most` keys that have expired at `nowMs`, or have a field that has. */
  dueNames(nowMs: number, most: number): string[] {
    const names: string[] = [];
    this.tree.eachKey(
      0,
      this.expiring,
      (key) => sortableNumberAt(key, 1) <= nowMs && names.push(key.slice(1 + NUMBER_BYTES)) < most,
    );
    return names;
  }

  expiredNames(nowMs: number, most: number): Set<string> {
    return new Set(this.dueNames(nowMs, most).filter((name) => this.peek(name).hasEnded(nowMs)));
  }

  /** The rank in the tree of the first key from this bound on. */
  rankOf(bound: string): number {
    if (bound === '') return this.expiring;
    return bound === ABOVE_ALL_NAMES ? this.expiring + this.count : this.tree.rankOf(BY_NAME + bound);
  }

  ranksOf({ from, to }: NameInterval): [from: number, to: number] {
    const first = this.rankOf(from);
    return [first, from < to ? this.rankOf(to) : first];
  }

  /** The name of the key with this rank in the tree; undefined if that entry is no key. */
  nameAt(rank: number): string | undefined {
    return rank < this.expiring || rank >= this.expiring + this.count ? undefined : this.tree.keyAt(rank)?.slice(1);
  }

  /** As `NameTree.walk`. */
  walk(from: string, to: string, isReverse: boolean, visit: NameVisitor): boolean {
    let isWhole = true;
    const visitKey = (key: string): boolean => {
      isWhole = visit(textBytes(key.slice(1)), key.length - 1);
      return isWhole;
    };
    this.tree.eachKey(this.rankOf(from), this.rankOf(to), visitKey, isReverse);
    return isWhole;
  }

  /** In the order of the names. */
  eachName(prefix: string, nowMs: number, visit: (name: string) => void): void {
    const start = BY_NAME + prefix;
    const mayHaveExpired = this.dueMs <= nowMs;
    this.tree.eachKey(this.tree.rankOf(start), this.tree.count, (key) => {
      if (!key.startsWith(start)) return false;
      if (!(mayHaveExpired && this.peek(key.slice(1)).hasEnded(nowMs))) visit(key.slice(1));
      return true;
    });
  }

  /** The cursor is a rank, so it holds only while no key comes or goes. */
  scan(cursor: number, count: number): NamesPage {
    const names: string[] = [];
    const end = Math.min(this.count, cursor + count);
    this.tree.eachKey(this.expiring + cursor, this.expiring + end, (key) => names.push(key.slice(1)));
    return { names, next: end === this.count ? 0 : end };
  }

  drawName(randomBelow: (bound: number) => number): string | undefined {
    return this.scan(randomBelow(this.count), 1).names[0];
  }
}
