import { CollectionType } from '@memdb/protocol';
import { waitersOf } from '@memdb/protocol/internal';
import { FLUSH } from '../model/key-events.js';
import { type Collection, type DatabaseFacts, type JournalledCollection, NO_FACTS } from './collection.js';
import { DatabaseTree } from './database-tree.js';
import { decodeFields, Entry, encodeFields, STRING_TYPE } from './entry.js';
import type { EventRecorder } from './event-recorder.js';
import { replayEdits } from './journal.js';
import { EXPIRED_PER_COMMAND_MAX } from './limits.js';
import { OpenKeys } from './open-keys.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import type { Recency } from './recency.js';
import { nextOwner } from './tree.js';
import { malformed, type PageBodyParser, sized, type TreeNode } from './tree-node.js';
import { type Sliced, WORK_COSTS } from './work.js';
import { PageTooLongError, WorkingSet, type Write } from './working-set.js';

/** The first byte of a record in the journal (docs/log-format.md#journals). */
const Record = { string: 'S', deletion: 'D', expiry: 'E', copy: 'C', edits: 'T', creation: 'N', flush: 'F' } as const;
const EMPTY_FACTS: DatabaseFacts = { ...NO_FACTS, nextPosition: 1, treeEndPosition: 1 };
const NO_ENTRY: Entry = Entry.absent();
/** How many draws may find a deleted key, before a random key is found by a scan. */
const DRAWS_MAX = 32;
const WATCHED_ABSENT_KEYS_MAX = 100_000;
/** For how long after a `WATCH` of an absent key an empty database keeps its root. */
const EMPTY_ROOT_MS = 60_000;

/**
 * The absent keys that connections watch, each with the version that stands for its absence until it is written. They
 * are known only to this proposer, so another one aborts those transactions.
 */
export interface WatchedAbsences {
  readonly versions: Map<string, number>;
  untilMs: number;
}

/** The keys of an atomic database, opened at its proposer (docs/design/atomic-databases.md). */
export class AtomicDatabase extends WorkingSet {
  readonly type: number = CollectionType.database;
  readonly expiresAtMs: number = 0;
  readonly needsNoJournal: boolean = false;
  /** The version of the keys that this operation writes. It is above 0, and above that of each earlier operation. */
  version = 1;
  /** Whether WATCH has read `version`. It would miss a further write of this operation. */
  hasShownNewVersion = false;
  absences: WatchedAbsences = { versions: new Map(), untilMs: 0 };
  /** The keys that have got something for which a blocked client may be waiting. */
  readonly readyKeys: Set<string> = new Set();
  /** Undefined unless somebody listens to the events of this operation. */
  events: EventRecorder | undefined = undefined;
  /** Undefined unless the database evicts. */
  recency: Recency | undefined = undefined;
  /** Whether a key that is read or written now stays as idle as it was. */
  isPeeking = false;
  /** The Unix milliseconds of the first operation on these open keys. */
  openedMs = 0;
  /** When a long command has last read some of them, in a thread. */
  readInThreadMs = 0;
  #keys: OpenKeys;
  /** The keys that the last checkpoint was begun for. */
  #checkpointed: OpenKeys | undefined;

  /** `top` is that of the collection's tree. A journal is yet to be replayed. */
  constructor(pages: PageReader, stored?: Collection, top?: TreeNode) {
    super(pages, stored);
    const tree = new DatabaseTree(pages, top);
    const facts = stored === undefined ? EMPTY_FACTS : stored.top === undefined ? stored.facts : tree.facts;
    this.#keys = new OpenKeys(tree, facts, stored?.bytes ?? 0, this.generation, pages.work);
  }

  get bytes(): number {
    return this.#keys.count === 0 ? 0 : this.#keys.bytes;
  }

  get facts(): DatabaseFacts {
    const { facts } = this.#keys;
    return facts.keys === 0 ? { ...facts, dueMs: this.absences.untilMs } : facts;
  }

  get plainEntry(): Entry | undefined {
    return this.#keys.count === 0 && this.absences.untilMs <= this.nowMs ? NO_ENTRY : undefined;
  }

  get heldBytes(): number {
    return this.#keys.heldBytes;
  }

  /** Some of the keys may have expired. */
  get count(): number {
    return this.#keys.count;
  }

  get isRestoring(): boolean {
    return this.#keys.isRestoring;
  }

  /** Hot path. */
  get(name: string): Entry | undefined {
    this.pages.work.spend(WORK_COSTS.key);
    const entry = this.#keys.find(name);
    if (!entry.exists) return undefined;
    if (!entry.hasEnded(this.nowMs)) return this.isPeeking ? entry : this.#use(entry);
    if (!this.removesExpired) return undefined;
    const hasExpired = entry.expiresAtMs !== 0 && entry.expiresAtMs <= this.nowMs;
    this.discard(name, entry, hasExpired ? ['expired'] : ['hexpired', 'del']);
    return undefined;
  }

  /** Brings the keys that are about to be used into the processor's cache. */
  prefetch(names: readonly string[]): void {
    this.#keys.prefetch(names);
  }

  /** The next command begins with the name at this index of the last `prefetch`. */
  expect(index: number): void {
    this.#keys.expect(index);
  }

  #use(entry: Entry): Entry {
    const { recency, nowMs } = this;
    entry.usedSecond = Math.floor(nowMs / 1000);
    if (recency !== undefined && (entry.expiresAtMs !== 0 || !recency.isVolatile)) recency.use(entry.position, nowMs);
    return entry;
  }

  #forgetUse(recency: Recency, { position }: Entry): void {
    const usedMs = recency.usedMs(position);
    recency.delete(position);
    if (usedMs !== undefined) this.undoList.push(() => recency.set(position, usedMs));
  }

  /** A lower bound for a key that exists, since no time of use is stored. */
  idleSecondsOf(name: string): number {
    const { usedSecond, position } = this.#keys.find(name);
    const usedMs =
      1000 * usedSecond ||
      this.recency?.usedMs(position) ||
      Math.max(this.openedMs || this.nowMs, 1000 * this.#keys.closedUsedSecond);
    return Math.max(0, Math.floor(this.nowMs / 1000) - Math.floor(Math.max(usedMs, this.readInThreadMs) / 1000));
  }

  /** Visits the keys that were created before `position`, the newest first, until `visit` returns false. */
  eachCreatedBefore(position: number, visit: (position: number, name: string) => boolean): void {
    this.#keys.eachCreatedBefore(position, visit);
  }

  /** The key with this place in the order of creation, if it still exists. */
  nameAt(position: number): string | undefined {
    let found: string | undefined;
    this.eachCreatedBefore(position + 1, (at, name) => {
      if (at === position) found = name;
      return false;
    });
    return found;
  }

  /** Removes a key for a reason that is no command's. */
  discard(name: string, entry: Entry, events: readonly string[]): void {
    this.#writeWithEvents(name, events, () => this.remove(name, entry));
  }

  override removeExpiredFields(name: string, most: number, named?: readonly string[]): number {
    return this.#writeWithEvents(name, ['hexpired'], () => super.removeExpiredFields(name, most, named));
  }

  #writeWithEvents<Result>(name: string, named: readonly string[], write: () => Result): Result {
    const { events, mark } = this;
    this.events = undefined;
    try {
      const result = write();
      if (this.mark !== mark) for (const event of named) events?.add(event, name, this.mark, '');
      return result;
    } finally {
      this.events = events;
    }
  }

  /** Records an event, if somebody listens. Only a write has events, so the operation becomes one. */
  notify(event: string, name: string): void {
    if (this.events === undefined) return;
    this.touch();
    this.events.announce(event, name, this.mark);
  }

  override undo(mark: number): void {
    super.undo(mark);
    this.events?.undo(mark);
  }

  protected put(name: string, entry: Entry, before: Entry | undefined, write: Write): string {
    // An inner node may hold two names.
    if (before === undefined && 2 * name.length > this.pageBytesMax) throw new PageTooLongError();
    entry.version = this.version;
    this.undoList.push(this.#keys.write(name, entry));
    if (entry.exists && !this.isPeeking) this.#use(entry);
    else if (entry.exists) entry.usedSecond = before?.usedSecond ?? 0;
    else if (this.recency !== undefined && before !== undefined) this.#forgetUse(this.recency, before);
    this.events?.onWrite(name, before, entry, this.mark);
    if (this.absences.versions.size !== 0) this.#endAbsence(name);
    const wakes = mayWakeWaiters(entry.type, entry.type !== before?.type, waitersOf(before?.type) === 'read');
    if (wakes && !this.isDelivering) this.readyKeys.add(name);
    if (!this.isRecording) return '';
    if (!entry.exists) return Record.deletion + sized(name);
    const head = sized(name) + encodeFields(entry);
    if (write.kind === 'edits') return (before === undefined ? Record.creation : Record.edits) + head + write.edits;
    if (write.kind === 'copy') return Record.copy + head + sized(write.from);
    return write.kind === 'expiry' ? Record.expiry + head : Record.string + head + sized(entry.text);
  }

  #endAbsence(name: string): void {
    const { versions } = this.absences;
    const version = versions.get(name);
    if (version === undefined) return;
    versions.delete(name);
    this.undoList.push(() => versions.set(name, version));
  }

  protected replayRecord(records: PageBodyParser): void {
    const kind = records.text(1);
    if (kind === Record.flush) {
      this.#keys = this.#noKeys();
      return;
    }
    const name = records.sized();
    const make = (type: number, expiresAtMs: number): Entry => this.#replayed(kind, name, type, expiresAtMs, records);
    this.#keys.replay(name, kind === Record.deletion ? Entry.absent() : decodeFields(records, make));
  }

  #replayed(kind: string, name: string, type: number, expiresAtMs: number, records: PageBodyParser): Entry {
    const keys = this.#keys;
    if (kind === Record.string && type === STRING_TYPE) return Entry.ofString(records.sized(), expiresAtMs);
    if (kind === Record.expiry) return keys.find(name).withExpiry(expiresAtMs);
    if (kind === Record.copy) return this.copyOf(keys.find(records.sized()), expiresAtMs);
    if (kind !== Record.edits && kind !== Record.creation) return malformed();
    const tree = this.editableTreeOf(kind === Record.edits ? keys.find(name) : undefined);
    replayEdits(records, tree);
    return Entry.ofTree(type, tree, expiresAtMs);
  }

  override *replay(stored: JournalledCollection, names: readonly string[]): Sliced<void> {
    // Another proposer may have written them.
    this.absences.versions.clear();
    yield* super.replay(stored, names);
    const { keys: count, expiring, isRestoring } = stored.facts;
    Object.assign(this.#keys, { count, expiring, isRestoring, bytes: stored.bytes });
  }

  #noKeys(): OpenKeys {
    return new OpenKeys(new DatabaseTree(this.pages), EMPTY_FACTS, 0, this.generation, this.pages.work);
  }

  clear(): void {
    const keys = this.#keys;
    if (keys.count === 0) return;
    this.undoList.push(() => {
      this.#keys = keys;
    });
    this.#keys = this.#noKeys();
    // All waiters listen to the root key.
    this.readyKeys.add('');
    this.record(Record.flush, 0);
    this.notify(FLUSH, '');
  }

  beginCheckpoint(writer: PageWriter): Sliced<TreeNode> {
    this.generation = nextOwner();
    this.#checkpointed = this.#keys;
    return this.#keys.beginCheckpoint(this.generation, writer);
  }

  override takeCancellation(): boolean {
    if (this.#checkpointed === undefined || this.#checkpointed === this.#keys) return false;
    this.#checkpointed = undefined;
    return true;
  }

  trim(bytesMax: number, most: number): void {
    this.#keys.trim(bytesMax, most);
  }

  /** Removes up to `most` keys that have expired, and about as many fields. No `undo` may take that back. Hot path. */
  removeExpired(most: number): void {
    const keys = this.#keys;
    let fields = most;
    this.isPeeking = true;
    if (keys.expiring !== 0 && keys.dueMs <= this.nowMs)
      keys.eachDue(this.nowMs, most, (name) => {
        if (this.get(name)?.fieldTimes !== undefined) fields -= this.removeExpiredFields(name, Math.max(1, fields));
      });
    this.keepChanges();
  }

  /** Has the next round store the root, although no key has changed. */
  touch(): void {
    this.record('', 0);
  }

  /** The version that WATCH reads. For an absent key it is negative if `draw` is given, and otherwise 0. */
  versionToWatch(name: string, draw: (() => number) | undefined): number {
    const entry = this.get(name);
    this.hasShownNewVersion ||= entry?.version === this.version;
    if (entry !== undefined || draw === undefined) return entry?.version ?? 0;
    const { absences, nowMs } = this;
    const { versions } = absences;
    // A root that is purged would take the watches with it.
    if (this.#keys.count === 0 && absences.untilMs < nowMs + EMPTY_ROOT_MS / 2) {
      const { untilMs } = absences;
      this.undoList.push(() => Object.assign(absences, { untilMs }));
      this.touch();
    }
    absences.untilMs = Math.floor(nowMs) + EMPTY_ROOT_MS;
    const version = versions.get(name) ?? -1 - draw();
    versions.delete(name);
    versions.set(name, version);
    if (versions.size > WATCHED_ABSENT_KEYS_MAX) versions.delete(versions.keys().next().value as string);
    return version;
  }

  hasVersion(name: string, version: number): boolean {
    return (this.get(name)?.version ?? (version < 0 ? this.absences.versions.get(name) : 0)) === version;
  }

  /** The number of keys. As in Redis, it falls gradually when very many expire together. */
  get size(): number {
    const { count } = this.#keys;
    return count - this.#expiredNames(EXPIRED_PER_COMMAND_MAX).size;
  }

  /** Like `get`, it removes the first of them, since a reply will say that they are gone. */
  #expiredNames(most: number = Number.POSITIVE_INFINITY): ReadonlySet<string> {
    const names = this.#keys.expiredNames(this.nowMs, most);
    if (this.removesExpired) for (const name of [...names].slice(0, EXPIRED_PER_COMMAND_MAX)) this.get(name);
    return names;
  }

  /** Visits the keys that begin with `prefix` and have not expired. */
  eachName(prefix: string, visit: (name: string) => void): void {
    const expired = this.#expiredNames();
    this.#keys.eachName(prefix, (name) => void (expired.has(name) || visit(name)));
  }

  /**
   * The names of up to `count` keys that were created before `cursor`, and the next cursor. 0 is the beginning and the
   * end. A key keeps its position for as long as it exists, so a scan meets it once. Some of the keys may have expired.
   */
  scan(cursor: number, count: number): { readonly names: readonly string[]; readonly next: number } {
    const names: string[] = [];
    let [last, next] = [0, 0];
    this.#keys.eachCreatedBefore(cursor || this.#keys.nextPosition, (position, name) => {
      if (names.length === count) next = last;
      else names.push(name);
      last = position;
      return next === 0;
    });
    return { names: names.reverse(), next };
  }

  /** The name of a random key for which `isWanted` holds; undefined if there is none. */
  randomName(randomBelow: (bound: number) => number, isWanted: (name: string) => boolean): string | undefined {
    for (let draws = 0; draws < DRAWS_MAX && this.#keys.count !== 0; draws++) {
      const name = this.#keys.drawName(randomBelow);
      if (name !== undefined && isWanted(name) && this.get(name) !== undefined) return name;
    }
    const names: string[] = [];
    this.eachName('', (name) => void (isWanted(name) && names.push(name)));
    return names[randomBelow(names.length)];
  }
}

/** Whether a blocked client may be waiting for a write that leaves a key with this type. `isNew`: it had another. */
export function mayWakeWaiters(type: number | undefined, isNew: boolean, wasStream: boolean): boolean {
  if (waitersOf(type) === 'read') return true;
  // The readers of a group also wait for the end of their stream.
  if (wasStream) return true;
  return isNew && waitersOf(type) === 'take';
}
