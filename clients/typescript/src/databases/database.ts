import { DATABASES, type WireStamp } from '@memdb/protocol';
import { checkedOptions } from '../calls/arguments.js';
import type { Change, ChangeResult } from '../calls/change.js';
import type { KeyWatch } from '../calls/key-watch.js';
import type { CollectionEvent, WatchEvent } from '../calls/watch-event.js';
import type { Hash } from '../collections/hash.js';
import type { List } from '../collections/list.js';
import type { SetOf } from '../collections/set-of.js';
import type { SortedSet } from '../collections/sorted-set.js';
import type {
  CasOptions,
  EntriesOptions,
  Key,
  KeysOptions,
  OperationOptions,
  QuorumGetOptions,
  ReadOptions,
  SetOptions,
  Value,
  WatchOptions,
  WriteOptions,
} from '../options.js';
import type { ManyResult } from '../request/batch.js';
import { badArgument } from '../request/failures.js';
import type { QuorumGetResult, Version } from '../request/quorum-result.js';
import type { EntryScan } from './entries.js';
import type { StandardSchema } from './json-codec.js';
import type { JsonValues } from './json-values.js';
import type { Transaction } from './transaction.js';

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

/** The calls that a database has in common with the client, whose methods explain them. */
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
  cas(key: Key, expected: Value | undefined, next: Value | undefined, options?: CasOptions): Promise<boolean>;
  compareAndSet(key: Key, comparison: Comparison, options?: CasOptions): Promise<CompareAndSetResult>;
  /** An atomic database refuses it; use `transaction` there. */
  change(key: Key, change: Change, options?: OperationOptions): Promise<ChangeResult>;
  /** An atomic database refuses it, since its keys have no replicas of their own. */
  quorumGet(key: Key, options?: QuorumGetOptions): Promise<QuorumGetResult>;
  keys(options?: KeysOptions): AsyncIterableIterator<string, undefined>;
  keysBytes(options?: KeysOptions): AsyncIterableIterator<Uint8Array, undefined>;
  hash(key: Key): Hash;
  setOf(key: Key): SetOf;
  sortedSet(key: Key): SortedSet;
  list(key: Key): List;
}

/** The keys that Redis clients see after `SELECT`; get one with `db.database(number)`. */
export interface Database extends KeyCalls {
  /** The number with which the handle was made. */
  readonly number: number;
  /** The keys as typed values; see `Client.json`. */
  json<Output = unknown, Input = Output>(schema?: StandardSchema<Input, Output>): JsonValues<Output, Input>;
  /** Iterates over the keys with their values; see `Client.entries`. */
  entries(options?: EntriesOptions): EntryScan;
  /** Iterates over the changes of this database's keys; see `Client.watch`. */
  watch(options: WatchOptions & { readonly collections: boolean }): KeyWatch<WatchEvent | CollectionEvent>;
  watch(options?: WatchOptions): KeyWatch;
  /**
   * Runs `work`, commits its writes in one step, and returns its result. It is strictly serializable. After a conflict
   * `work` runs again, so it should have no other effects. If it throws, nothing is written. The databases below 16
   * refuse it (`docs/transactions.md`).
   *
   * @example await bank.transaction(async (tx) => tx.set('ada', `${Number(await tx.get('ada')) - 10}`));
   */
  transaction<Result>(work: (tx: Transaction) => Result | Promise<Result>, options?: OperationOptions): Promise<Result>;
}

/** The methods of a database that return a promise. */
export const DATABASE_CALLS = [
  'get',
  'getBytes',
  'getVersion',
  'getMany',
  'getManyBytes',
  'contains',
  'set',
  'setMany',
  'delete',
  'cas',
  'compareAndSet',
  'change',
  'quorumGet',
  'transaction',
] as const;

export function checkWatchOfKeys(options: WatchOptions): WatchOptions {
  if (checkedOptions(options).counters)
    throw badArgument('counters belong to no database: use db.watch({ counters: true }).');
  return options;
}

export function checkDatabase(number: number): void {
  if (Number.isInteger(number) && number >= 0 && number < DATABASES) return;
  const given = typeof number === 'string' ? `the text '${number}'` : String(number);
  throw badArgument(`a database is a whole number from 0 to ${DATABASES - 1}, not ${given}.`);
}
