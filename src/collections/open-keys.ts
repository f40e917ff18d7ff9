import { RESTORE_MARKER } from '../model/database-prefix.js';
import type { DatabaseFacts } from './collection.js';
import { bytesInTree, type DatabaseTree } from './database-tree.js';
import { Deadlines } from './deadlines.js';
import { Entry } from './entry.js';
import type { PageWriter } from './page-writer.js';
import type { TreeNode } from './tree-node.js';
import { type Sliced, WORK_COSTS, type Work } from './work.js';

/** The keys that have been written since one checkpoint began, and until the next began. */
class Changes {
  readonly generation: number;
  /** A name may be here twice, or although its write was undone. */
  readonly names: string[] = [];
  readonly deadlines: Deadlines = new Deadlines();
  /** While a checkpoint writes these changes: those of their entries that later writes have replaced. */
  readonly replaced: Map<string, Entry> = new Map();

  constructor(generation: number) {
    this.generation = generation;
  }
}

/** The memory of an open key beside its name and value. */
const ENTRY_OVERHEAD_BYTES = 160;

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
  #tree: DatabaseTree;
  readonly #work: Work;
  readonly #entries: Map<string, Entry> = new Map();
  #changes: Changes;
  /** The changes that the checkpoint in progress writes. */
  #frozen: Changes | undefined;
  /** The name that was given each position from `#treeEndPosition` on. */
  #created: string[] = [];
  #treeEndPosition: number;
  /** How many of the tree's earliest expiries have been dealt with, and the time of the next; 0 if it is unknown. */
  #treeExpiriesDone = 0;
  #treeDueMs = 0;
  #oldestFirst: Iterator<[string, Entry]> | undefined;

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
    let entry = this.#entries.get(name);
    if (entry !== undefined) return entry;
    entry = this.#tree.get(name) ?? Entry.absent();
    this.#place(name, entry, undefined);
    return entry;
  }

  /** Stores the entry that a command has written, and returns the function that takes it back. */
  write(name: string, entry: Entry): () => void {
    const last = this.find(name);
    const isNew = entry.exists && !last.exists;
    if (entry.exists) entry.position = isNew ? this.nextPosition : last.position;
    entry.replacesStored = last.generation === entry.generation ? last.replacesStored : last.exists;
    if (last.generation === this.#frozen?.generation) this.#frozen.replaced.set(name, last);
    this.#note(name, entry, last);
    this.#count(name, last, entry);
    return () => {
      if (isNew) this.#created.pop();
      this.#count(name, entry, last);
      this.#place(name, last, entry);
    };
  }

  /** Stores an entry from the journal, without reading the tree. The root has had the counts. */
  replay(name: string, entry: Entry): void {
    entry.generation = this.#changes.generation;
    this.#note(name, entry, this.#entries.get(name));
  }

  #note(name: string, entry: Entry, last: Entry | undefined): void {
    const changes = this.#changes;
    const { position, dueMs } = entry;
    if (last?.generation !== changes.generation) changes.names.push(name);
    // A hash may have lost only some of the fields of a deadline that has been taken.
    if (dueMs !== 0 && (dueMs !== last?.dueMs || entry.fieldTimes !== undefined)) changes.deadlines.add(dueMs, name);
    if (position === this.nextPosition) this.#created.push(name);
    this.#place(name, entry, last);
  }

  #count(name: string, from: Entry, to: Entry): void {
    this.count += Number(to.exists) - Number(from.exists);
    this.expiring += Number(to.dueMs !== 0) - Number(from.dueMs !== 0);
    this.bytes += bytesInTree(name, to) - bytesInTree(name, from);
    if (name.length === RESTORE_MARKER.length && name === RESTORE_MARKER) this.isRestoring = to.exists;
  }

  #place(name: string, entry: Entry, last: Entry | undefined): void {
    this.#entries.set(name, entry);
    this.heldBytes += heldBytesOf(name, entry) - (last === undefined ? 0 : heldBytesOf(name, last));
  }

  /** Looks at up to `most` open keys while they take more than `bytesMax`, and closes those that the tree has. */
  trim(bytesMax: number, most: number): void {
    const oldest = (this.#frozen ?? this.#changes).generation;
    for (let left = most; left > 0 && this.heldBytes > bytesMax; left--) {
      this.#oldestFirst ??= this.#entries.entries();
      const { done, value } = this.#oldestFirst.next();
      if (done) {
        this.#oldestFirst = undefined;
        return;
      }
      const [name, entry] = value;
      if (entry.generation >= oldest) continue;
      this.#entries.delete(name);
      this.heldBytes -= heldBytesOf(name, entry);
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

  /** Takes up to `most` names of keys that may have expired at `nowMs`. The caller must remove those that have. */
  takeDueNames(nowMs: number, most: number): string[] {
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

  /** The names of the keys that have expired at `nowMs`. */
  expiredNames(nowMs: number): Set<string> {
    const names = new Set<string>();
    const visit = (name: string): void => {
      this.#work.spend(WORK_COSTS.lookup);
      if ((this.#entries.get(name) ?? this.#tree.get(name))?.hasEnded(nowMs)) names.add(name);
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
      const entry = this.#entries.get(name);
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
    const entry = this.#entries.get(name);
    return entry === undefined ? position < this.#treeEndPosition : entry.position === position;
  }

  /** No other checkpoint may be in progress. Later writes have the generation `next`. */
  beginCheckpoint(next: number, writer: PageWriter, unwrittenBytesMax: number): Sliced<TreeNode> {
    const frozen = this.#changes;
    this.#frozen = frozen;
    this.#changes = new Changes(next);
    return this.#writing(frozen, this.#created.length, this.bytes, writer, unwrittenBytesMax);
  }

  *#writing(frozen: Changes, created: number, bytes: number, writer: PageWriter, unwrittenBytesMax: number) {
    const entryOf = (name: string): Entry | undefined => {
      const entry = frozen.replaced.get(name) ?? this.#entries.get(name);
      return entry?.generation === frozen.generation && (entry.exists || entry.replacesStored) ? entry : undefined;
    };
    // Most locks and jobs have come and gone, and need not be sorted.
    const names: string[] = [];
    for (const name of frozen.names) {
      if (entryOf(name) !== undefined) names.push(name);
      this.#work.spent += WORK_COSTS.key;
      yield;
    }
    const tree = yield* this.#tree.writingWith(names, entryOf, writer, unwrittenBytesMax);
    this.#tree = tree;
    this.#frozen = undefined;
    this.#created = this.#created.slice(created);
    this.#treeEndPosition += created;
    this.#treeExpiriesDone = 0;
    this.#treeDueMs = 0;
    this.bytes = Math.max(0, this.bytes + tree.top.size - bytes);
    return tree.top;
  }
}

function heldBytesOf(name: string, { bytes, tree }: Entry): number {
  // Of a collection only the top node is held here.
  return ENTRY_OVERHEAD_BYTES + name.length + (tree === undefined ? bytes : 2 * Math.min(bytes, 1024) + 200);
}
