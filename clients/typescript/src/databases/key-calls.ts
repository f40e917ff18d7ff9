import type { WireStamp } from '@memdb/protocol';
import type { Change, ChangeResult } from '../calls/change.js';
import type { Hash } from '../collections/hash.js';
import type { List } from '../collections/list.js';
import type { SetOf } from '../collections/set-of.js';
import type { SortedSet } from '../collections/sorted-set.js';
import type {
  CasOptions,
  Key,
  KeysOptions,
  OperationOptions,
  QuorumGetOptions,
  ReadOptions,
  SetOptions,
  Value,
  WriteOptions,
} from '../options.js';
import type { ManyResult } from '../request/many-result.js';
import type { QuorumGetResult, Version } from '../request/quorum-result.js';

/** The result of `db.compareAndSet`. */
export interface CompareAndSetResult {
  /** True if the key had the expected value and was updated. */
  readonly applied: boolean;
  /** The key's actual value if the comparison failed. Undefined if the key was absent or the comparison succeeded. */
  readonly actual: string | undefined;
  /** The value that failed the comparison (`actual`) as bytes, for binary values. */
  readonly actualBytes: Uint8Array | undefined;
  /** The stamp (Lamport timestamp) of the key's current version. */
  readonly stamp: WireStamp;
}

export interface Comparison {
  readonly expected?: Value | undefined;
  readonly next?: Value | undefined;
}

/** The calls that spaces and databases have in common with the client, whose methods explain them. */
export interface KeyCalls {
  get(key: Key, options?: ReadOptions): Promise<string | undefined>;
  getBytes(key: Key, options?: ReadOptions): Promise<Uint8Array | undefined>;
  getVersion(key: Key, options?: ReadOptions): Promise<Version>;
  getMany(keys: Iterable<Key>, options?: ReadOptions): Promise<ManyResult<string | undefined>[]>;
  getManyBytes(keys: Iterable<Key>, options?: ReadOptions): Promise<ManyResult<Uint8Array | undefined>[]>;
  contains(key: Key, options?: ReadOptions): Promise<boolean>;
  set(key: Key, value: Value, options?: SetOptions): Promise<void>;
  setMany(entries: Iterable<readonly [Key, Value]>, options?: SetOptions): Promise<ManyResult<undefined>[]>;
  delete(key: Key, options?: WriteOptions): Promise<void>;
  deleteMany(keys: Iterable<Key>, options?: WriteOptions): Promise<ManyResult<undefined>[]>;
  cas(key: Key, expected: Value | undefined, next: Value | undefined, options?: CasOptions): Promise<boolean>;
  compareAndSet(key: Key, comparison: Comparison, options?: CasOptions): Promise<CompareAndSetResult>;
  change(key: Key, change: Change, options?: OperationOptions): Promise<ChangeResult>;
  keys(options?: KeysOptions): AsyncIterableIterator<string, undefined> & AsyncDisposable;
  keysBytes(options?: KeysOptions): AsyncIterableIterator<Uint8Array, undefined> & AsyncDisposable;
  hash(key: Key): Hash;
  setOf(key: Key): SetOf;
  sortedSet(key: Key): SortedSet;
  list(key: Key): List;
}

export interface QuorumKeyCalls extends KeyCalls {
  /** An atomic database refuses it, since its keys have no replicas of their own. */
  quorumGet(key: Key, options?: QuorumGetOptions): Promise<QuorumGetResult>;
}
