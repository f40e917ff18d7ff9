import { collectionTypeName, type ReportedLargeKey, type UsagePage } from '@memdb/protocol';

/** A page reports this many of its groups and keys, the largest first. */
const PREFIXES_MAX = 200;
const LARGEST_KEYS_MAX = 20;
/** A key belongs to the group that ends with its next separator, if that comes within 256 bytes. */
const NEXT_PART = /[^:/]{0,255}[:/]/y;

/** A key with a value. Its name has one character for each byte. */
export interface SizedKey {
  readonly database: number;
  readonly name: string;
  /** A `CollectionType`, or 0 for a string. */
  readonly type: number;
  readonly bytes: number;
  readonly expiresAtMs: number;
}

class Size {
  keys = 0;
  bytes = 0;
  expiring = 0;

  add({ bytes, expiresAtMs }: SizedKey): void {
    this.keys++;
    this.bytes += bytes;
    if (expiresAtMs !== 0) this.expiring++;
  }
}

/** Adds up the keys of one page of `usage`, by the part of their names that follows a prefix. */
export class UsageTally {
  counterBytes = 0;
  deletedBytes = 0;
  readonly atomicDatabases: number[] = [];
  readonly #prefixLength: number;
  readonly #total: Size = new Size();
  /** By a character for the database, and then the prefix. */
  readonly #groups: Map<string, Size> = new Map();
  /** The largest first. */
  readonly #largest: SizedKey[] = [];

  constructor(prefixLength: number) {
    this.#prefixLength = prefixLength;
  }

  add(key: SizedKey): void {
    this.#total.add(key);
    NEXT_PART.lastIndex = this.#prefixLength;
    if (NEXT_PART.test(key.name)) {
      const id = String.fromCharCode(key.database) + key.name.slice(0, NEXT_PART.lastIndex);
      const group = this.#groups.get(id) ?? new Size();
      if (group.keys === 0) this.#groups.set(id, group);
      group.add(key);
    }
    const largest = this.#largest;
    if (largest.length === LARGEST_KEYS_MAX && key.bytes <= largest[LARGEST_KEYS_MAX - 1].bytes) return;
    largest.splice(largest.findLastIndex(({ bytes }) => bytes >= key.bytes) + 1, 0, key);
    if (largest.length > LARGEST_KEYS_MAX) largest.pop();
  }

  page(next: UsagePage['next']): UsagePage {
    const { counterBytes, deletedBytes, atomicDatabases } = this;
    const prefixes = [...this.#groups]
      .sort(([, one], [, other]) => other.bytes - one.bytes)
      .slice(0, PREFIXES_MAX)
      .map(([id, size]) => ({ database: id.charCodeAt(0), key: btoa(id.slice(1)), ...size }));
    const hasMorePrefixes = prefixes.length < this.#groups.size;
    const largest = this.#largest.map(reportedLargeKey);
    return {
      total: this.#total,
      prefixes,
      hasMorePrefixes,
      largest,
      counterBytes,
      deletedBytes,
      atomicDatabases,
      next,
    };
  }
}

function reportedLargeKey({ database, name, type, bytes, expiresAtMs }: SizedKey): ReportedLargeKey {
  return { database, key: btoa(name), type: collectionTypeName(type) ?? 'string', bytes, expiresAtMs };
}
