import { RESTORE_MARKER } from '../model/database-prefix.js';
import type { DatabaseFacts } from './collection.js';
import { bytesInTree, DatabaseChanges, type DatabaseTree } from './database-tree.js';
import { Deadlines } from './deadlines.js';
import { Entry } from './entry.js';
import { KeyPrefetcher } from './key-prefetcher.js';
import type { PageWriter } from './page-writer.js';
import type { TreeNode } from './tree-node.js';
import { type Sliced, WORK_COSTS, type Work } from './work.js';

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
  slot = 0;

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
const NONE: readonly OpenKey[] = [];
const ABSENT: Entry = Entry.absent();

/**
 * The keys of an atomic database: its tree, and in front of it the keys that were written since, or read lately
 * (docs/design/journal.md#open-keys). It knows no clock, so some keys may have expired. Hot path.
 */
export class OpenKeys {
  count: number;
  expiring: number;
  /** About the bytes that the tree would have with all changes. */
  bytes: number;
  isRestoring: boolean;
  heldBytes = 0;
  /** The latest `usedSecond` of the keys that were closed. */
  closedUsedSecond = 0;
  #tree: DatabaseTree;
  readonly #work: Work;
  readonly #open: Map<string, OpenKey> = new Map();
  /** A command asks for its key several times. */
  #lastFound: OpenKey | undefined;
  #lastName = '';
  readonly #prefetcher: KeyPrefetcher<OpenKey> = new KeyPrefetcher(this.#open);
  #prefetchedNames: readonly string[] = [];
  #prefetched: readonly (OpenKey | undefined)[] = NONE;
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

  constructor(tree: DatabaseTree, facts: DatabaseFacts, bytes: number, generation: number, work: Work) {
    this.#tree = tree;
    this.#work = work;
    this.count = facts.keys;
    this.expiring = facts.expiring;
    this.isRestoring = facts.isRestoring;
    this.bytes = bytes;
    this.#treeEndPosition = facts.treeEndPosition;
    this.#changes = new Changes(generation);
  }

  get facts(): DatabaseFacts {
    const { count: keys, expiring, isRestoring, nextPosition } = this;
    const dueMs = expiring === 0 ? 0 : Math.min(this.dueMs, Number.MAX_SAFE_INTEGER);
    return { keys, expiring, dueMs, isRestoring, nextPosition, treeEndPosition: this.#treeEndPosition };
  }

  get nextPosition(): number {
    return this.#treeEndPosition + this.#created.length;
  }

  /** The entry of a key, also of an absent one. */
  find(name: string): Entry {
    return this.#openKey(name).entry;
  }

  /** Brings the keys of the next commands into the processor's cache. */
  prefetch(names: readonly string[]): void {
    this.#prefetchedNames = names;
    this.#prefetched = this.#prefetcher.find(names);
  }

  /** Spares the lookup of the name with this index in the last `prefetch`. */
  expect(index: number): void {
    if (index >= this.#prefetched.length || this.#prefetched[index] === undefined) return;
    this.#lastName = this.#prefetchedNames[index];
    this.#lastFound = this.#prefetched[index];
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
    this.heldBytes += ENTRY_OVERHEAD_BYTES + name.length + heldBytesOf(entry);
    return key;
  }

  #close(key: OpenKey): void {
    const { name, entry } = key;
    this.#open.delete(name);
    this.#prefetcher.forget(key);
    this.#prefetched = NONE;
    this.closedUsedSecond = Math.max(this.closedUsedSecond, entry.usedSecond);
    this.#lastFound = undefined;
    this.heldBytes -= ENTRY_OVERHEAD_BYTES + name.length + heldBytesOf(entry);
  }

  /** Stores the entry that a command has written, and returns the function that takes it back. */
  write(name: string, entry: Entry): () => void {
    const key = this.#openKey(name);
    const last = key.entry;
    const isNew = entry.exists && !last.exists;
    if (entry.exists) entry.position = isNew ? this.nextPosition : last.position;
    if (last.generation === this.#frozen?.generation) key.frozenEntry = last;
    this.#note(key, entry);
    this.#count(name, last, entry);
    return () => {
      if (isNew) this.#created.pop();
      this.#count(name, entry, last);
      this.#place(key, last);
    };
  }

  /** Stores an entry from the journal, without reading the tree. The root has had the counts. */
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
    if (position === this.nextPosition) this.#created.push(key.name);
    this.#place(key, entry);
  }

  #list(key: OpenKey): void {
    const { generation, keys } = this.#changes;
    if (key.listedIn !== generation) keys.push(key);
    key.listedIn = generation;
  }

  #count(name: string, from: Entry, to: Entry): void {
    this.count += Number(to.exists) - Number(from.exists);
    this.expiring += Number(to.dueMs !== 0) - Number(from.dueMs !== 0);
    this.bytes += bytesInTree(name, to) - bytesInTree(name, from);
    if (name.length === RESTORE_MARKER.length && name === RESTORE_MARKER) this.isRestoring = to.exists;
  }

  #place(key: OpenKey, entry: Entry): void {
    this.heldBytes += heldBytesOf(entry) - heldBytesOf(key.entry);
    key.entry = entry;
  }

  /** Looks at up to `most` open keys while they take more than `bytesMax`, and closes those that the tree has. */
  trim(bytesMax: number, most: number): void {
    const oldest = (this.#frozen ?? this.#changes).generation;
    for (let left = most; left > 0 && this.heldBytes > bytesMax; left--) {
      this.#oldestFirst ??= this.#open.values();
      const { done, value } = this.#oldestFirst.next();
      if (done) {
        this.#oldestFirst = undefined;
        return;
      }
      if (value.listedIn < oldest) this.#close(value);
    }
  }

  /** No key expires before this time; it is infinite if none will. */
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

  /** Calls `expire` for up to `most` keys that may be due at `nowMs`. It must remove what has expired. */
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

  /** The names of `most` keys that have expired at `nowMs`, or of all if they are fewer. */
  expiredNames(nowMs: number, most: number): Set<string> {
    const names = new Set<string>();
    const visit = (name: string): boolean => {
      if (names.size === most) return false;
      this.#work.spend(WORK_COSTS.lookup);
      if ((this.#open.get(name)?.entry ?? this.#tree.get(name))?.hasEnded(nowMs)) names.add(name);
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

  /** Visits the names that begin with `prefix`: those of the tree in order, and then the newer ones. */
  eachName(prefix: string, visit: (name: string) => void): void {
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

  /** Visits the keys that were created before `position`, the newest first, until `visit` returns false. */
  eachCreatedBefore(position: number, visit: (position: number, name: string) => boolean): void {
    const end = this.#treeEndPosition;
    for (let at = Math.min(position, this.nextPosition) - 1; at >= end; at--) {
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

  /** No other checkpoint may be in progress. Later writes have the generation `next`. */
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
