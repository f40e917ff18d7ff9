import { type NamesPage, SAMPLED_KEYS, type Sample } from '../database-keys.js';
import { Deadlines } from '../deadlines.js';
import { Entry } from '../entry.js';
import type { PageReader } from '../page-reader.js';
import type { PageWriter } from '../page-writer.js';
import { StoredKeys } from '../stored-keys.js';
import type { TreeNode } from '../tree-node.js';
import type { UndoLog } from '../undo-log.js';
import { type Sliced, WORK_COSTS, type Work } from '../work.js';
import { bytesInTree, DatabaseChanges, DatabaseTree } from './database-tree.js';
import { EarlierUses } from './earlier-uses.js';

const UNKNOWN = -1;

/** A name that has been written or read lately. */
class OpenKey {
  readonly name: string;
  entry: Entry;
  /** The entry that the checkpoint in progress must write, if a later write has replaced it. */
  frozenEntry: Entry | undefined = undefined;
  /** The generation of the last `Changes` that list it. */
  listedIn = 0;
  /** What the tree has for it, with the checkpoint in progress: 0 for nothing. After a replay the position is `UNKNOWN`. */
  storedPosition: number;
  storedDueMs: number;
  /** Unix milliseconds; 0 if it has not been used since it was opened. */
  usedMs = 0;

  constructor(name: string, entry: Entry, storedPosition: number) {
    this.name = name;
    this.entry = entry;
    this.storedPosition = storedPosition;
    this.storedDueMs = entry.dueMs;
  }
}

/** The keys that have been written since one checkpoint began, and until the next began. */
class Changes {
  readonly generation: number;
  /** A key may be here although its write was undone. */
  readonly keys: OpenKey[] = [];
  readonly deadlines: Deadlines = new Deadlines();

  constructor(generation: number) {
    this.generation = generation;
  }
}

/** The memory of an open key beside its name and value. */
const ENTRY_OVERHEAD_BYTES = 240;
const SAMPLED_NAMES_MAX = 1024;
const ABSENT: Entry = Entry.absent();

/**
 * The keys of an atomic database of cluster format 3 or 4: its tree, and in front of it the keys that were written since, or read
 * lately. A cluster keeps writing these until all its nodes can read buckets.
 */
export class TreeKeys extends StoredKeys {
  #openBytes = 0;
  /** The latest `usedMs` of the keys that were closed. */
  #closedUsedMs = 0;
  #earlierUses: EarlierUses = new EarlierUses();
  readonly #pages: PageReader;
  #tree: DatabaseTree;
  readonly #work: Work;
  readonly #open: Map<string, OpenKey> = new Map();
  /** A command asks for its key several times. */
  #lastFound: OpenKey | undefined;
  #lastName = '';
  #changes: Changes;
  /** The changes that the checkpoint in progress writes. */
  #frozen: Changes | undefined;
  /** The name that was given each position from `#treeEndPosition` on. */
  #created: string[] = [];
  #treeEndPosition: number;
  /** How many of the tree's earliest expiries have been dealt with, and the time of the next; 0 if it is unknown. */
  #treeExpiriesDone = 0;
  #treeDueMs = 0;
  #oldestFirst: Iterator<OpenKey> | undefined;

  /** `treeEndPosition` is the first position that the tree cannot have. */
  constructor(pages: PageReader, tree: DatabaseTree, treeEndPosition: number, generation: number) {
    super();
    this.#pages = pages;
    this.#tree = tree;
    this.#work = pages.work;
    this.#treeEndPosition = treeEndPosition;
    this.#changes = new Changes(generation);
  }

  static empty(pages: PageReader, generation: number): TreeKeys {
    return new TreeKeys(pages, new DatabaseTree(pages), 1, generation);
  }

  emptied(generation: number): TreeKeys {
    return TreeKeys.empty(this.#pages, generation);
  }

  get heldBytes(): number {
    return this.#openBytes + this.#earlierUses.bytes;
  }

  get layout(): StoredKeys['layout'] {
    return { seed: '', isConverting: false, nextPosition: this.#nextPosition, treeEndPosition: this.#treeEndPosition };
  }

  protected bytesOf(name: string, entry: Entry): number {
    return bytesInTree(name, entry);
  }

  get #nextPosition(): number {
    return this.#treeEndPosition + this.#created.length;
  }

  find(name: string): Entry {
    return this.#openKey(name).entry;
  }

  use(name: string, nowMs: number): void {
    this.#openKey(name).usedMs = nowMs;
  }

  usedMsOf(name: string): number {
    return this.#openKey(name).usedMs || this.#earlierUses.get(name) || this.#closedUsedMs;
  }

  /** Takes over the latest uses from the keys that these replace, after a lost round or a long command. */
  inheritUses(earlier: TreeKeys): void {
    this.#earlierUses = earlier.#earlierUses;
    for (const key of [...earlier.#open.values()].sort((one, other) => one.usedMs - other.usedMs))
      this.#rememberUse(key);
  }

  #rememberUse({ name, entry, usedMs }: OpenKey): void {
    if (usedMs !== 0 && entry.exists) this.#earlierUses.set(name, usedMs);
  }

  /** A key whose last use is forgotten counts as unused. Among equals, the one that was created first is the oldest. */
  sample(cursor: number, isVolatile: boolean): Sample {
    const first = this.scan(cursor, isVolatile ? SAMPLED_NAMES_MAX : SAMPLED_KEYS);
    const rest = first.next === 0 && cursor !== 0 ? this.scan(0, SAMPLED_KEYS).names : [];
    const names = [...first.names, ...rest].filter((name) => !isVolatile || this.#peek(name)?.expiresAtMs !== 0);
    const usedMs = (name: string): number => this.#open.get(name)?.usedMs || this.#earlierUses.get(name);
    return {
      name: names.sort((one, other) => usedMs(one) - usedMs(other))[0],
      next: first.next,
      hasTurned: first.next === 0,
    };
  }

  #peek(name: string): Entry | undefined {
    return this.#open.get(name)?.entry ?? this.#tree.get(name);
  }

  #openKey(name: string): OpenKey {
    if (this.#lastFound !== undefined && this.#lastName === name) return this.#lastFound;
    let key = this.#open.get(name);
    if (key === undefined) {
      const entry = this.#tree.get(name) ?? ABSENT;
      key = this.#add(name, entry, entry.position);
    }
    this.#lastName = name;
    this.#lastFound = key;
    return key;
  }

  #add(name: string, entry: Entry, storedPosition: number): OpenKey {
    const key = new OpenKey(name, entry, storedPosition);
    this.#open.set(name, key);
    this.#openBytes += ENTRY_OVERHEAD_BYTES + name.length + heldBytesOf(entry);
    return key;
  }

  #close(key: OpenKey): void {
    const { name, entry } = key;
    this.#open.delete(name);
    this.#rememberUse(key);
    this.#closedUsedMs = Math.max(this.#closedUsedMs, key.usedMs);
    this.#lastFound = undefined;
    this.#openBytes -= ENTRY_OVERHEAD_BYTES + name.length + heldBytesOf(entry);
  }

  protected store(name: string, entry: Entry, last: Entry, undo: UndoLog): boolean {
    const key = this.#openKey(name);
    const isNew = entry.exists && !last.exists;
    if (entry.exists) entry.position = isNew ? this.#nextPosition : last.position;
    if (last.generation === this.#frozen?.generation) key.frozenEntry = last;
    this.#note(key, entry);
    undo.addClosure(() => {
      if (isNew) this.#created.pop();
      this.#place(key, last);
    });
    return false;
  }

  /** It does not read the tree. */
  replay(name: string, entry: Entry): void {
    entry.generation = this.#changes.generation;
    const key = this.#lastName === name ? this.#lastFound : undefined;
    this.#note(key ?? this.#open.get(name) ?? this.#add(name, ABSENT, UNKNOWN), entry);
  }

  #note(key: OpenKey, entry: Entry): void {
    const { position, dueMs } = entry;
    const dueBefore = key.entry.dueMs;
    this.#list(key);
    // A key whose expiry is put off keeps its earlier deadline, and gets the next one then.
    if (dueMs !== 0 && (dueBefore === 0 || dueMs < dueBefore)) this.#changes.deadlines.add(dueMs, key.name);
    if (position === this.#nextPosition) this.#created.push(key.name);
    this.#place(key, entry);
  }

  #list(key: OpenKey): void {
    const { generation, keys } = this.#changes;
    if (key.listedIn !== generation) keys.push(key);
    key.listedIn = generation;
  }

  #place(key: OpenKey, entry: Entry): void {
    this.#openBytes += heldBytesOf(entry) - heldBytesOf(key.entry);
    key.entry = entry;
  }

  trim(bytesMax: number, most: number): void {
    const oldest = (this.#frozen ?? this.#changes).generation;
    for (let left = most; left > 0 && this.#openBytes > bytesMax; left--) {
      this.#oldestFirst ??= this.#open.values();
      const { done, value } = this.#oldestFirst.next();
      if (done) {
        this.#oldestFirst = undefined;
        return;
      }
      if (value.listedIn < oldest) this.#close(value);
    }
  }

  get dueMs(): number {
    if (this.#treeDueMs === 0) {
      let dueMs = Number.POSITIVE_INFINITY;
      this.#tree.eachExpiry(this.#treeExpiriesDone, (atMs) => {
        dueMs = atMs;
        return false;
      });
      this.#treeDueMs = dueMs;
    }
    return Math.min(this.#treeDueMs, this.#changes.deadlines.firstMs, this.#frozen?.deadlines.firstMs ?? Infinity);
  }

  eachDue(nowMs: number, most: number, expire: (name: string) => void): void {
    for (const name of this.#takeDueNames(nowMs, most)) {
      expire(name);
      const { dueMs } = this.find(name);
      if (dueMs !== 0) this.#changes.deadlines.add(dueMs, name);
    }
  }

  #takeDueNames(nowMs: number, most: number): string[] {
    const names: string[] = [];
    if (this.#treeDueMs <= nowMs) {
      this.#tree.eachExpiry(this.#treeExpiriesDone, (atMs, name) => atMs <= nowMs && names.push(name) < most);
      this.#treeExpiriesDone += names.length;
      this.#treeDueMs = 0;
    }
    for (const { deadlines } of this.#allChanges)
      while (names.length < most && deadlines.firstMs <= nowMs) names.push(deadlines.takeFirst());
    return names;
  }

  expiredNames(nowMs: number, most: number): Set<string> {
    const names = new Set<string>();
    const visit = (name: string): boolean => {
      if (names.size === most) return false;
      this.#work.spend(WORK_COSTS.lookup);
      if (this.#peek(name)?.hasEnded(nowMs)) names.add(name);
      return true;
    };
    if (this.dueMs > nowMs) return names;
    this.#tree.eachExpiry(this.#treeExpiriesDone, (atMs, name) => atMs <= nowMs && visit(name));
    for (const { deadlines } of this.#allChanges) deadlines.eachUntil(nowMs, visit);
    return names;
  }

  get #allChanges(): readonly Changes[] {
    return this.#frozen === undefined ? [this.#changes] : [this.#frozen, this.#changes];
  }

  eachName(prefix: string, nowMs: number, visitAlive: (name: string) => void): void {
    const expired = this.expiredNames(nowMs, Number.POSITIVE_INFINITY);
    const visit = (name: string): void => void (expired.has(name) || visitAlive(name));
    const end = this.#treeEndPosition;
    this.#tree.eachName(prefix, (name) => {
      const entry = this.#open.get(name)?.entry;
      if (entry === undefined || (entry.exists && entry.position < end)) visit(name);
    });
    for (const [at, name] of this.#created.entries()) {
      this.#work.spend(WORK_COSTS.visit);
      if (name.startsWith(prefix) && this.#hasPosition(name, end + at)) visit(name);
    }
  }

  /** A cursor is a position. A key keeps its own for as long as it exists. */
  scan(cursor: number, count: number): NamesPage {
    const names: string[] = [];
    let [last, next] = [0, 0];
    this.#eachCreatedBefore(cursor || this.#nextPosition, (position, name) => {
      if (names.length === count) next = last;
      else names.push(name);
      last = position;
      return next === 0;
    });
    return { names: names.reverse(), next };
  }

  /** Visits the keys that were created before `position`, the newest first, until `visit` returns false. */
  #eachCreatedBefore(position: number, visit: (position: number, name: string) => boolean): void {
    const end = this.#treeEndPosition;
    for (let at = Math.min(position, this.#nextPosition) - 1; at >= end; at--) {
      const name = this.#created[at - end];
      this.#work.spend(WORK_COSTS.visit);
      if (this.#hasPosition(name, at) && !visit(at, name)) return;
    }
    this.#tree.eachCreatedBefore(
      Math.min(position, end),
      (at, name) => !this.#hasPosition(name, at) || visit(at, name),
    );
  }

  /** Draws one of all positions that the tree and the newer keys have had. Undefined if its key has been deleted. */
  drawName(randomBelow: (bound: number) => number): string | undefined {
    const created = this.#created;
    const index = randomBelow(created.length + this.#tree.count);
    const [position, name] =
      index < created.length
        ? [this.#treeEndPosition + index, created[index]]
        : this.#tree.createdAt(index - created.length);
    return this.#hasPosition(name, position) ? name : undefined;
  }

  /** A key that is not open is as the tree has it. */
  #hasPosition(name: string, position: number): boolean {
    const entry = this.#open.get(name)?.entry;
    return entry === undefined ? position < this.#treeEndPosition : entry.position === position;
  }

  beginCheckpoint(next: number, writer: PageWriter): Sliced<TreeNode> {
    const frozen = this.#changes;
    this.#frozen = frozen;
    this.#changes = new Changes(next);
    return this.#writing(frozen, this.#created.length, this.bytes, writer);
  }

  *#writing({ keys, generation }: Changes, created: number, bytes: number, writer: PageWriter): Sliced<TreeNode> {
    const changes = new DatabaseChanges();
    for (let at = 0; at < keys.length; at++) {
      const key = keys[at];
      const entry = key.entry.generation === generation ? key.entry : key.frozenEntry;
      key.frozenEntry = undefined;
      if (entry?.generation === generation) {
        if (entry.tree !== undefined) yield* writer.writingBelow(entry.tree.top);
        this.#addChange(changes, key, entry);
      }
      // Most locks and jobs have come and gone.
      if (key.listedIn === generation && !key.entry.exists) this.#close(key);
      this.#work.spent += WORK_COSTS.key;
      if (at % 16 === 0 || entry?.tree !== undefined) yield;
    }
    const tree = yield* this.#tree.writingWith(changes, writer);
    this.#tree = tree;
    this.#frozen = undefined;
    this.#created = this.#created.slice(created);
    this.#treeEndPosition += created;
    this.#treeExpiriesDone = 0;
    this.#treeDueMs = 0;
    this.bytes = Math.max(0, this.bytes + tree.top.size - bytes);
    return tree.top;
  }

  #addChange(changes: DatabaseChanges, key: OpenKey, entry: Entry): void {
    const stored = key.storedPosition === UNKNOWN ? (this.#tree.get(key.name) ?? ABSENT) : undefined;
    const position = stored?.position ?? key.storedPosition;
    if (entry.exists || position !== 0) changes.add(key.name, entry, position, stored?.dueMs ?? key.storedDueMs);
    // The old tree serves until the checkpoint has ended, so only the next one may close a key that this one removes.
    if (!entry.exists && position !== 0) this.#list(key);
    key.storedPosition = entry.position;
    key.storedDueMs = entry.dueMs;
  }
}

function heldBytesOf({ bytes, tree }: Entry): number {
  // Of a collection only the top node is held here.
  return tree === undefined ? bytes : 2 * Math.min(bytes, 1024) + 200;
}
