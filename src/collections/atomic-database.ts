import { CollectionType } from '@memdb/protocol';
import type { KeyContent } from '../model/apply-change.js';
import { COLLECTION_VALUE } from '../model/page.js';
import { Collection } from './collection.js';
import { DatabaseEntry } from './database-entry.js';
import type { PageReader } from './page-reader.js';
import type { Tree } from './tree.js';

/**
 * The first characters of the tree's three ranges, in their order: keys by the order of their creation, keys by their
 * expiry, and the keys themselves with their contents.
 */
const [BY_CREATION, BY_EXPIRY, BY_NAME] = ['c', 'e', 'k'];
const NUMBER_BYTES = 7;
/** How many expired keys one operation removes, beside those that it uses. */
const EXPIRED_KEYS_PER_OPERATION = 64;
const ENTRIES_CACHED_MAX = 32;
const ABSENT: KeyContent = { value: undefined, expiresAtMs: 0, stamp: { counter: 0, node: 0 } };

export interface AtomicDatabaseOptions {
  readonly pages: PageReader;
  /** Unix milliseconds. Time stands still during an operation. */
  readonly nowMs: number;
  /** The version of the keys that this operation writes. It is above 0, and above that of each earlier operation. */
  readonly version: number;
}

/** The names that begin with one prefix, in order. Some of their keys may have expired. */
export interface NameRange {
  readonly count: number;
  readonly nameAt: (index: number) => string;
}

/**
 * One operation's private copy of an atomic database, whose keys all lie in one tree (docs/design/atomic-databases.md).
 * Names are text with one character for each byte.
 */
export class AtomicDatabase {
  readonly #options: AtomicDatabaseOptions;
  #tree: Tree;
  /** The keys that have got something for which a blocked client may be waiting. */
  readonly #readyKeys: Set<string> = new Set();
  /** The entries that were used recently; null for an absent key. A script uses the same few keys again and again. */
  readonly #entries: Map<string, DatabaseEntry | null> = new Map();
  #hasChangedFork = false;

  /** This object changes `tree`. */
  constructor(tree: Tree, options: AtomicDatabaseOptions) {
    this.#tree = tree;
    this.#options = options;
  }

  /** A copy, whose changes count only if it is passed to `adopt`. */
  fork(): AtomicDatabase {
    return new AtomicDatabase(this.#tree.fork(), this.#options);
  }

  adopt(fork: AtomicDatabase): void {
    if (!fork.#isChanged) return;
    this.#tree = fork.#tree;
    this.#entries.clear();
    this.#hasChangedFork = true;
    for (const name of fork.#readyKeys) this.#readyKeys.add(name);
  }

  get #isChanged(): boolean {
    return this.#hasChangedFork || this.#tree.isChanged;
  }

  get readyKeys(): ReadonlySet<string> {
    return this.#readyKeys;
  }

  /** The new content of the database's root key; undefined if nothing has changed. */
  get next(): Omit<KeyContent, 'stamp'> | undefined {
    const tree = this.#tree;
    if (!this.#isChanged) return undefined;
    if (tree.count === 0) return ABSENT;
    // Only operations remove expired keys. If every key expires, the root does so with the last, even while idle.
    const names = tree.rankOf(BY_NAME);
    const doAllExpire = 2 * (tree.count - names) === names;
    const expiresAtMs = doAllExpire ? numberAt(tree.entryAt(names - 1)[0]) : 0;
    return { value: COLLECTION_VALUE, collection: new Collection(CollectionType.database, tree), expiresAtMs };
  }

  /** The number of keys, and of those that will expire. */
  get size(): { readonly keys: number; readonly expiring: number } {
    const tree = this.#tree;
    const [expiries, alive, names] = [tree.rankOf(BY_EXPIRY), this.#rankOfFirstUnexpired(), tree.rankOf(BY_NAME)];
    return { keys: tree.count - names - (alive - expiries), expiring: names - alive };
  }

  /** The content of a key. The counter of its stamp is its version, or 0 if it is absent. Hot path. */
  get(name: string): KeyContent {
    const entry = this.#entryOf(name);
    if (entry === undefined) return ABSENT;
    if (!this.#isExpired(entry.expiresAtMs)) return entry.content;
    // Otherwise a proposer whose clock is behind could show the key again.
    this.#remove(name, entry);
    return ABSENT;
  }

  /** Writes a key, or deletes it if `value` is undefined. Hot path. */
  set(name: string, content: Omit<KeyContent, 'stamp'>): void {
    const tree = this.#tree;
    const before = this.#entryOf(name);
    const expiresAtMs = Math.floor(content.expiresAtMs);
    if (content.value === undefined || this.#isExpired(expiresAtMs)) {
      if (before !== undefined) this.#remove(name, before);
      return;
    }
    const position = before?.position ?? this.#addPosition(name);
    if (expiresAtMs !== (before?.expiresAtMs ?? 0)) {
      if (before !== undefined) this.#removeExpiry(name, before);
      if (expiresAtMs !== 0) tree.put(BY_EXPIRY + sortableNumber(expiresAtMs) + name, '');
    }
    const entry = DatabaseEntry.of(content, { version: this.#options.version, expiresAtMs, position });
    tree.put(BY_NAME + name, entry.stored);
    this.#entries.set(name, entry);
    tree.unwrittenBytes += Math.max(0, entry.unwrittenBytes - (before?.unwrittenBytes ?? 0));
    if (mayWakeWaiters(entry.collection?.type, entry.collection?.type !== before?.collection?.type))
      this.#readyKeys.add(name);
  }

  clear(): void {
    this.#tree.cut(0, this.#tree.count);
    this.#entries.clear();
  }

  /** Removes some of the keys that have expired. */
  removeExpired(): void {
    const tree = this.#tree;
    const from = tree.rankOf(BY_EXPIRY);
    const names: string[] = [];
    tree.eachKey(from, from + EXPIRED_KEYS_PER_OPERATION, (key) => {
      return key[0] === BY_EXPIRY && this.#isExpired(numberAt(key)) && names.push(key.slice(1 + NUMBER_BYTES));
    });
    for (const name of names) this.get(name);
  }

  /** The names that begin with `prefix`, in order, until `visit` returns false. Some of the keys may have expired. */
  eachName(prefix: string, visit: (name: string) => unknown): void {
    const start = BY_NAME + prefix;
    this.#tree.eachKey(
      this.#tree.rankOf(start),
      this.#tree.count,
      (key) => key.startsWith(start) && visit(key.slice(1)),
    );
  }

  /** The range is valid until the next call that may remove an expired key. */
  rangeOf(prefix: string): NameRange {
    const tree = this.#tree;
    const from = tree.rankOf(BY_NAME + prefix);
    // No character of a name is above 0xff.
    const count = tree.rankOf(`${BY_NAME}${prefix}\u0100`) - from;
    return { count, nameAt: (index) => tree.entryAt(from + index)[0].slice(1) };
  }

  /** Visits the keys that have expired and are not removed yet. */
  eachExpiredName(visit: (name: string) => void): void {
    this.#tree.eachKey(this.#tree.rankOf(BY_EXPIRY), this.#rankOfFirstUnexpired(), (key) =>
      visit(key.slice(1 + NUMBER_BYTES)),
    );
  }

  /**
   * The names of up to `count` keys that were created before `cursor`, and the next cursor. 0 is the beginning and the
   * end. A key keeps its position for as long as it exists, so a scan meets it once. Some of the keys may have expired.
   */
  scan(cursor: number, count: number): { readonly names: readonly string[]; readonly next: number } {
    const to = this.#tree.rankOf(cursor === 0 ? BY_EXPIRY : BY_CREATION + sortableNumber(cursor));
    const from = Math.max(0, to - count);
    const names: string[] = [];
    this.#tree.each(from, to, (_key, name) => names.push(name));
    return { names, next: from === 0 ? 0 : numberAt(this.#tree.entryAt(from)[0]) };
  }

  /** The name of a random key, which may have expired; undefined if there is none. */
  randomName(randomBelow: (bound: number) => number): string | undefined {
    const count = this.#tree.rankOf(BY_EXPIRY);
    return count === 0 ? undefined : this.#tree.entryAt(randomBelow(count))[1];
  }

  #isExpired(expiresAtMs: number): boolean {
    return expiresAtMs !== 0 && expiresAtMs <= this.#options.nowMs;
  }

  #rankOfFirstUnexpired(): number {
    return this.#tree.rankOf(BY_EXPIRY + sortableNumber(Math.floor(this.#options.nowMs) + 1));
  }

  #entryOf(name: string): DatabaseEntry | undefined {
    const known = this.#entries.get(name);
    if (known !== undefined) return known ?? undefined;
    const stored = this.#tree.storedValueOf(BY_NAME + name);
    const entry = stored === undefined ? undefined : DatabaseEntry.read(stored, this.#options.pages);
    if (this.#entries.size >= ENTRIES_CACHED_MAX) this.#entries.clear();
    this.#entries.set(name, entry ?? null);
    return entry;
  }

  /** Appends a new key to the order of creation, and returns its position there. */
  #addPosition(name: string): number {
    const tree = this.#tree;
    const count = tree.rankOf(BY_EXPIRY);
    const position = count === 0 ? 1 : numberAt(tree.entryAt(count - 1)[0]) + 1;
    tree.put(BY_CREATION + sortableNumber(position), name);
    return position;
  }

  #remove(name: string, entry: DatabaseEntry): void {
    this.#tree.delete(BY_NAME + name);
    this.#entries.set(name, null);
    this.#tree.delete(BY_CREATION + sortableNumber(entry.position));
    this.#removeExpiry(name, entry);
  }

  #removeExpiry(name: string, { expiresAtMs }: DatabaseEntry): void {
    if (expiresAtMs !== 0) this.#tree.delete(BY_EXPIRY + sortableNumber(expiresAtMs) + name);
  }
}

/** Whether a blocked client may be waiting for a write that leaves a key with this type. `isNew`: it had another. */
export function mayWakeWaiters(type: number | undefined, isNew: boolean): boolean {
  if (type === CollectionType.stream) return true;
  return isNew && (type === CollectionType.list || type === CollectionType.zset || type === CollectionType.database);
}

/** A whole number below 2^53 as text that sorts like it. */
function sortableNumber(number: number): string {
  const high = Math.floor(number / 2 ** 32);
  return String.fromCharCode(
    high >>> 16,
    (high >>> 8) & 255,
    high & 255,
    number >>> 24,
    (number >>> 16) & 255,
    (number >>> 8) & 255,
    number & 255,
  );
}

/** The number after the first character of a key of the tree. */
function numberAt(key: string): number {
  let number = 0;
  for (let at = 1; at <= NUMBER_BYTES; at++) number = number * 256 + key.charCodeAt(at);
  return number;
}
