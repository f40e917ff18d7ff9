import { ABOVE_ALL_NAMES, STORED_KEY_BYTES_MAX, textBytes } from '@memdb/protocol';
import type { NameVisitor } from '../model/ordered-names/leaf-entries.js';
import type { SpaceFacts } from './collection.js';
import { DatabaseKeys, type NamesPage } from './database-keys.js';
import { Entry, STRING_TYPE } from './entry.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import { NUMBER_BYTES, sortableNumber, sortableNumberAt } from './sortable-number.js';
import { Tree } from './tree.js';
import {
  CHILDLESS_PAGE_PREFIX,
  type LeafValue,
  PageBodyBuilder,
  PageBodyParser,
  type TreeNode,
  varint,
} from './tree-node.js';
import type { UndoLog } from './undo-log.js';
import { fuelToStore, type Sliced } from './work.js';
import { PageTooLongError } from './working-set.js';

/** The first letters of the tree's two ranges (docs/design/log-format.md#spaces). */
export const SpaceRange = { byExpiry: 'e', byName: 'k' } as const;
const { byExpiry: BY_EXPIRY, byName: BY_NAME } = SpaceRange;
/** The name that stands for the page of a collection until its round writes it. */
const UNWRITTEN = '';
const ABSENT: Entry = Entry.absent();
const NO_LAYOUT = { seed: '', isConverting: false };
const NO_SPACE: SpaceFacts = { bytes: 0, firstVersion: 0, versionFloor: 0, deletedVersion: 0 };

/** The keys of a space: one tree in the order of their names, whose top lies in the root (docs/design/spaces.md). Hot path. */
export class SpaceKeys extends DatabaseKeys {
  readonly layout: DatabaseKeys['layout'] = NO_LAYOUT;
  /** A write that would need a longer page throws `PageTooLongError`. */
  pageBytesMax: number = Number.POSITIVE_INFINITY;
  /** No key has been deleted in a later version. */
  deletedVersion: number;
  readonly #pages: PageReader;
  readonly #tree: Tree;
  /** The keys that this round has read or written. Commands change the tree of a collection in place. */
  readonly #entries: Map<string, Entry> = new Map();
  #firstVersion: number;
  readonly #versionFloor: number;

  constructor(pages: PageReader, top?: TreeNode, facts: SpaceFacts = NO_SPACE, hasExpiries = false) {
    super();
    this.#pages = pages;
    this.#tree = new Tree(pages, top);
    this.expiring = hasExpiries ? this.#tree.rankOf(BY_NAME) : 0;
    this.count = this.#tree.count - this.expiring;
    this.bytes = facts.bytes;
    this.deletedVersion = facts.deletedVersion;
    this.#firstVersion = facts.firstVersion;
    this.#versionFloor = facts.versionFloor;
  }

  get facts(): SpaceFacts {
    const { bytes, deletedVersion } = this;
    return { bytes, firstVersion: this.#firstVersion, versionFloor: this.#versionFloor, deletedVersion };
  }

  find(name: string): Entry {
    const entry = this.#peek(name);
    this.#entries.set(name, entry);
    return entry;
  }

  /** Like `find`, but keeps nothing. A question about many keys must not hold all their values. */
  #peek(name: string): Entry {
    const known = this.#entries.get(name);
    if (known !== undefined) return known;
    const stored = this.#tree.storedValueOf(BY_NAME + name);
    return stored === undefined ? ABSENT : this.#decode(stored);
  }

  #decode(stored: LeafValue): Entry {
    const pages = this.#pages;
    const body = new PageBodyParser(
      typeof stored === 'string' ? CHILDLESS_PAGE_PREFIX + stored : pages.body(stored.name),
    );
    const type = body.varint();
    const version = this.#firstVersion + Math.max(0, body.varint() - this.#versionFloor);
    const expiresAtMs = body.varint();
    const entry =
      type === STRING_TYPE
        ? Entry.ofString(body.rest(), expiresAtMs)
        : Entry.ofTree(type, new Tree(pages, body.node()), expiresAtMs);
    entry.version = version;
    return entry;
  }

  #fieldsOf({ storedType, version, expiresAtMs }: Entry): string {
    return varint(storedType) + varint(this.#versionFloor + version - this.#firstVersion) + varint(expiresAtMs);
  }

  protected store(name: string, entry: Entry, last: Entry, undo: UndoLog): boolean {
    if (name.length > STORED_KEY_BYTES_MAX) throw new PageTooLongError();
    const tree = this.#tree;
    undo.add(SpaceKeys.#takeBack, this, tree.freeze(), name, last);
    this.#entries.set(name, entry);
    if (this.#firstVersion === 0) this.#firstVersion = this.deletedVersion = entry.version;
    tree.longestPageBytes = 0;
    if (last.dueMs !== entry.dueMs) {
      if (last.dueMs !== 0) tree.delete(BY_EXPIRY + sortableNumber(last.dueMs) + name);
      if (entry.dueMs !== 0) tree.put(BY_EXPIRY + sortableNumber(entry.dueMs) + name, '');
    }
    if (!entry.exists) {
      tree.delete(BY_NAME + name);
      this.deletedVersion = entry.version;
    } else if (entry.tree === undefined) tree.put(BY_NAME + name, this.#fieldsOf(entry) + entry.text);
    else {
      this.#pages.work.spend(fuelToStore(name.length));
      tree.putStored(BY_NAME + name, { name: UNWRITTEN, length: entry.bytes }, -1, true);
    }
    if (entry.exists && tree.longestPageBytes > this.pageBytesMax) throw new PageTooLongError();
    return false;
  }

  static readonly #takeBack = (keys: SpaceKeys, top: TreeNode, name: string, last: Entry): void => {
    keys.#tree.top = top;
    keys.#entries.set(name, last);
  };

  protected bytesOf(name: string, entry: Entry): number {
    return name.length + (entry.paged?.length ?? entry.bytes);
  }

  /** Writes all changed pages, and returns the top. A collection is a page with the top of its own tree. */
  *writing(writer: PageWriter): Sliced<TreeNode> {
    const tree = this.#tree;
    for (const [name, entry] of this.#entries) {
      if (entry.tree === undefined) continue;
      const stored = tree.storedValueOf(BY_NAME + name);
      if (typeof stored !== 'object' || stored.name !== UNWRITTEN) continue;
      const top = entry.tree.freeze();
      yield* writer.writingBelow(top);
      const page = writer.write(new PageBodyBuilder().text(this.#fieldsOf(entry)).node(top).body);
      tree.putStored(BY_NAME + name, { name: page, length: entry.bytes }, -1, true);
    }
    const top = tree.freeze();
    yield* writer.writingBelow(top);
    return top;
  }

  emptied(): SpaceKeys {
    return new SpaceKeys(this.#pages);
  }

  use(): void {}

  get dueMs(): number {
    return this.expiring === 0 ? Number.POSITIVE_INFINITY : sortableNumberAt(this.#tree.entryAt(0)[0], 1);
  }

  /** The names of up to `most` keys that have expired at `nowMs`, or have a field that has. */
  dueNames(nowMs: number, most: number): string[] {
    const names: string[] = [];
    this.#tree.eachKey(
      0,
      this.expiring,
      (key) => sortableNumberAt(key, 1) <= nowMs && names.push(key.slice(1 + NUMBER_BYTES)) < most,
    );
    return names;
  }

  expiredNames(nowMs: number, most: number): Set<string> {
    return new Set(this.dueNames(nowMs, most).filter((name) => this.#peek(name).hasEnded(nowMs)));
  }

  #rankOf(bound: string): number {
    return bound === ABOVE_ALL_NAMES ? this.#tree.count : this.#tree.rankOf(BY_NAME + bound);
  }

  /** As `NameTree.walk`. */
  walk(from: string, to: string, isReverse: boolean, visit: NameVisitor): boolean {
    let isWhole = true;
    const visitKey = (key: string): boolean => {
      isWhole = visit(textBytes(key.slice(1)), key.length - 1);
      return isWhole;
    };
    this.#tree.eachKey(this.#rankOf(from), this.#rankOf(to), visitKey, isReverse);
    return isWhole;
  }

  /** In the order of the names. */
  eachName(prefix: string, nowMs: number, visit: (name: string) => void): void {
    const start = BY_NAME + prefix;
    const mayHaveExpired = this.dueMs <= nowMs;
    this.#tree.eachKey(this.#tree.rankOf(start), this.#tree.count, (key) => {
      if (!key.startsWith(start)) return false;
      if (!(mayHaveExpired && this.#peek(key.slice(1)).hasEnded(nowMs))) visit(key.slice(1));
      return true;
    });
  }

  /** The cursor is a rank, so it holds only while no key comes or goes. */
  scan(cursor: number, count: number): NamesPage {
    const names: string[] = [];
    const end = Math.min(this.count, cursor + count);
    this.#tree.eachKey(this.expiring + cursor, this.expiring + end, (key) => names.push(key.slice(1)));
    return { names, next: end === this.count ? 0 : end };
  }

  drawName(randomBelow: (bound: number) => number): string | undefined {
    return this.scan(randomBelow(this.count), 1).names[0];
  }
}
