import { keyPrefixOf, textBytes } from '@memdb/protocol';

import {
  DATABASE_PREFIX_BYTES,
  DATABASES,
  databaseOfBytes,
  isAtomicDatabase,
  PARTITIONED_DATABASES,
} from './database-prefix.js';
import { DatabaseRange } from './database-range.js';
import { ownerOfApplicationKey } from './key-owner.js';
import { isHiddenKey, isLibrariesKey } from './libraries-key.js';
import { PrefixList } from './prefix-list.js';

/** The right to write includes the right to read. */
export type Access = 'read' | 'write';

/** The fields of a client key in the keys file that restrict it (docs/reference/rights.md). */
export interface Grants {
  readonly read?: readonly string[] | undefined;
  readonly write?: readonly string[] | undefined;
  readonly databases?: readonly number[] | undefined;
  /** The atomic database that the key calls 0. */
  readonly atomicFrom?: number | undefined;
  readonly atomicCount?: number | undefined;
  /** Only for the key of an application, which may also use the names with its prefix in database 0. */
  readonly application?: string | undefined;
  /** False denies flushes. */
  readonly flush?: boolean | undefined;
}

/** A key with `atomicFrom` has as many databases as a Redis, or fewer. */
export const ATOMIC_COUNT_MAX: number = PARTITIONED_DATABASES;

/** A refusal quotes this many bytes of a name. */
const QUOTED_BYTES_MAX = 64;

/**
 * What a restricted key may do. A key that may do everything has no `Rights`, so that it pays for no check. The object
 * never changes: a reload of the keys file makes new ones.
 *
 * Each `missing…` method returns the message of a refusal, or undefined if the key has the right.
 */
export class Rights {
  readonly keyId: string;
  /** See `ownerOfKey`. */
  readonly owner: string;
  readonly grants: Grants;
  /** A key of role `viewer` has no right to any data, and may ask a node only about its state. */
  readonly isViewer: boolean;
  /** The databases that the key's Redis clients can name. The methods of this class take the cluster's numbers. */
  readonly range: DatabaseRange;
  readonly #mayFlush: boolean;
  readonly #readable: PrefixList;
  readonly #writable: PrefixList;
  readonly #ownNames: PrefixList | undefined;
  /** 1 at the number of each allowed database. */
  readonly #databases: Uint8Array;

  constructor(keyId: string, grants: Grants, isViewer = false) {
    const {
      read = [],
      write = grants.read === undefined ? [''] : [],
      atomicFrom,
      atomicCount = ATOMIC_COUNT_MAX,
    } = grants;
    this.range = atomicFrom === undefined ? DatabaseRange.ALL : new DatabaseRange(atomicFrom, atomicCount);
    this.#mayFlush = grants.flush !== false;
    this.keyId = keyId;
    this.owner = grants.application === undefined ? keyId : ownerOfApplicationKey(keyId);
    this.grants = grants;
    this.isViewer = isViewer;
    this.#readable = new PrefixList([...write, ...read]);
    this.#writable = new PrefixList(write);
    this.#ownNames = grants.application === undefined ? undefined : new PrefixList([keyPrefixOf(grants.application)]);
    this.#databases = new Uint8Array(DATABASES);
    for (const database of grants.databases ?? this.range.databases) this.#databases[database] = 1;
  }

  /** The rights of a client key; undefined if it may do everything. */
  static of(keyId: string, grants: Grants): Rights | undefined {
    const rights = new Rights(keyId, grants);
    return rights.allowsAll('write') && rights.#mayFlush ? undefined : rights;
  }

  static ofViewer(keyId: string): Rights {
    return new Rights(keyId, { read: [] }, true);
  }

  /** The prefixes that the key has this right to. None begins with another. */
  prefixes(access: Access): readonly Uint8Array[] {
    return this.#listOf(access).all;
  }

  #listOf(access: Access): PrefixList {
    return access === 'read' ? this.#readable : this.#writable;
  }

  allowsDatabase(database: number): boolean {
    return this.#databases[database] === 1;
  }

  /** Whether the right covers every key of a database; without `database`, of all databases. */
  allowsAll(access: Access, database?: number): boolean {
    const hasDatabase = database === undefined ? !this.#databases.includes(0) : this.allowsDatabase(database);
    return hasDatabase && this.#listOf(access).matchesAll;
  }

  /** Whether it may see all that the clients of another key do: it may read everything, or all of the range that both have. */
  oversees(otherRange: Pick<DatabaseRange, 'first'>): boolean {
    const { isAll, first } = this.range;
    return isAll ? this.allowsAll('read') : first === otherRange.first && this.allowsAll('read', first);
  }

  /** Whether a name begins with one of the prefixes. That is the whole rule for a channel. Hot path. */
  allowsName(access: Access, bytes: Uint8Array, start = 0, length: number = bytes.length): boolean {
    return this.#listOf(access).matches(bytes, start, length);
  }

  /**
   * Whether the right covers a key as it is stored: with the prefix of its Redis database, if it has one. The root key
   * of an atomic database stands for all keys in it, and writing it is a flush. Every client key may read the
   * libraries, to call them. Hot path.
   */
  allowsKey(access: Access, bytes: Uint8Array, start = 0, length: number = bytes.length): boolean {
    if (isHiddenKey(bytes, start, length))
      return access === 'read' && isLibrariesKey(bytes, start, length) ? !this.isViewer : this.allowsAll('write');
    const database = databaseOfBytes(bytes, start, length);
    if (!this.#mayFlush && access === 'write' && isAtomicDatabase(database)) return false;
    if (database === 0) return this.allowsCounter(access, bytes, start, length);
    const skipped = DATABASE_PREFIX_BYTES;
    return this.#databases[database] === 1 && this.allowsName(access, bytes, start + skipped, length - skipped);
  }

  /** Whether the right covers a key as a Redis client names it after `SELECT database`. Hot path. */
  allowsKeyIn(access: Access, database: number, name: Uint8Array): boolean {
    return database === 0
      ? this.allowsKey(access, name)
      : this.allowsDatabase(database) && this.allowsName(access, name);
  }

  /** Counters have the rule of the keys in database 0. Hot path. */
  allowsCounter(access: Access, bytes: Uint8Array, start = 0, length: number = bytes.length): boolean {
    return (
      this.#ownNames?.matches(bytes, start, length) ??
      (this.allowsDatabase(0) && this.allowsName(access, bytes, start, length))
    );
  }

  missingDatabase(database: number): string | undefined {
    return this.allowsDatabase(database) ? undefined : this.#lacks(`use database ${database}`);
  }

  /** `purpose` names what needs the right, such as "a backup". */
  missingAll(access: Access, database: number | undefined, purpose: string): string | undefined {
    if (this.allowsAll(access, database)) return undefined;
    const place = database === undefined ? 'all databases' : `database ${database}`;
    return this.#lacks(`${access} everything in ${place}, which ${purpose} needs`);
  }

  /** `purpose` names the flush. */
  missingFlush(purpose: string): string | undefined {
    return this.#mayFlush ? undefined : this.#lacks(`flush, which ${purpose} needs`);
  }

  /** Hot path. */
  missingKey(access: Access, bytes: Uint8Array, start = 0, length: number = bytes.length): string | undefined {
    if (this.allowsKey(access, bytes, start, length)) return undefined;
    const database = databaseOfBytes(bytes, start, length);
    if (isAtomicDatabase(database))
      return (
        this.missingAll(access, database, 'an operation on its root key') ??
        this.missingFlush(`a write to the root key of database ${database}`)
      );
    const name = bytes.subarray(start + (database === 0 ? 0 : DATABASE_PREFIX_BYTES), start + length);
    return (
      (database === 0 ? this.#lacksOwnName(name) : undefined) ??
      this.missingDatabase(database) ??
      this.#lacks(`${access} the key ${quoted(name)}`)
    );
  }

  /** Hot path. */
  missingKeyIn(access: Access, database: number, name: Uint8Array): string | undefined {
    if (database === 0) return this.missingKey(access, name);
    if (this.allowsKeyIn(access, database, name)) return undefined;
    return this.missingDatabase(database) ?? this.#lacks(`${access} the key ${quoted(name)}`);
  }

  missingCounter(access: Access, bytes: Uint8Array, start = 0, length: number = bytes.length): string | undefined {
    if (this.allowsCounter(access, bytes, start, length)) return undefined;
    if (!this.allowsDatabase(0))
      return (
        this.#lacksOwnName(bytes.subarray(start, start + length)) ??
        this.#lacks('use database 0, which holds the counters')
      );
    return this.#lacks(`${access} the counter ${quoted(bytes.subarray(start, start + length))}`);
  }

  /** For a listing of the keys with a stored prefix, or of counters: whether it could show nothing. */
  missingPrefix(isCounter: boolean, prefix: Uint8Array): string | undefined {
    const database = isCounter ? 0 : databaseOfBytes(prefix, 0, prefix.length);
    const name = prefix.subarray(database === 0 ? 0 : DATABASE_PREFIX_BYTES);
    // Without a name it is a listing of all that the key may read. With a part of a database's prefix, that may be anywhere.
    if (name.length === 0 || (!isCounter && database === 0 && name[0] === 0xff)) return undefined;
    const list = database === 0 ? this.#ownNames : undefined;
    if (list === undefined && !this.allowsDatabase(database)) return this.missingDatabase(database);
    const overlaps = (own: Uint8Array): boolean => own.every((byte, at) => at >= name.length || name[at] === byte);
    return (list ?? this.#readable).all.some(overlaps) ? undefined : this.#lacksNames('begin with', name);
  }

  /** The refusal of a range that has no name that the key may read. */
  lacksRange({ prefix, from }: { readonly prefix: string; readonly from: string }): string {
    return prefix === ''
      ? this.#lacksNames('lie in this range from', textBytes(from))
      : this.#lacksNames('begin with', textBytes(prefix));
  }

  #lacksNames(relation: string, name: Uint8Array): string {
    const { application } = this.grants;
    const hint =
      application === undefined ? '' : `; the names of its application begin with "${keyPrefixOf(application)}"`;
    return this.#lacks(`read any of the names that ${relation} ${quoted(name)}${hint}`);
  }

  missingChannel(access: Access, name: Uint8Array): string | undefined {
    return this.allowsName(access, name) ? undefined : this.#lacks(`${access} the channel ${quoted(name)}`);
  }

  #lacksOwnName(name: Uint8Array): string | undefined {
    const { application } = this.grants;
    return (
      application &&
      this.#lacks(`use ${quoted(name)}; the names of its application begin with "${keyPrefixOf(application)}"`)
    );
  }

  #lacks(right: string): string {
    return `the ${this.isViewer ? 'viewer' : 'client'} key "${this.keyId}" has no right to ${right}`;
  }
}

/** A name in quotes, as printable ASCII: it goes into a line of RESP, a log and a terminal. */
export function quoted(name: Uint8Array): string {
  const characters = [...name.subarray(0, QUOTED_BYTES_MAX)].map((byte) => {
    const isPlain = byte >= 0x20 && byte < 0x7f && byte !== 0x22 && byte !== 0x5c;
    return isPlain ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
  });
  return `"${characters.join('')}${name.length > QUOTED_BYTES_MAX ? '...' : ''}"`;
}

/** The databases that the Redis clients of a key can name. */
export function rangeOf(rights: Rights | undefined): DatabaseRange {
  return rights?.range ?? DatabaseRange.ALL;
}
