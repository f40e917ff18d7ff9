import { DATABASES } from '@memdb/protocol';
import { checkedOptions } from '../calls/arguments.js';
import type { KeyWatch } from '../calls/key-watch.js';
import type { CollectionEvent, WatchEvent } from '../calls/watch-event.js';
import type { EntriesOptions, OperationOptions, WatchOptions } from '../options.js';
import { badArgument } from '../request/failures.js';
import type { EntryScan } from './entries.js';
import type { StandardSchema } from './json-codec.js';
import type { JsonValues } from './json-values.js';
import type { KeyCalls, QuorumKeyCalls } from './key-calls.js';
import type { DeleteRangeOptions } from './ranges/delete-range.js';
import type { RangeOptions } from './ranges/range-options.js';
import type { RangeRow, RangeScan } from './ranges/range-scan.js';
import type { Transaction } from './transaction.js';

/** What spaces and databases have in common. */
export interface Keyspace extends KeyCalls {
  /** The keys as typed values; see `Client.json`. */
  json<Output = unknown, Input = Output>(schema?: StandardSchema<Input, Output>): JsonValues<Output, Input>;
  /** Iterates over the keys with their values; see `Client.entries`. */
  entries(options?: EntriesOptions): EntryScan;
  /** Iterates over the keys in order; see `Client.range`. In a space all pages are from one moment, and in an atomic database each one. */
  range(options?: RangeOptions): RangeScan<RangeRow>;
  rangeBytes(options?: RangeOptions): RangeScan<RangeRow<Uint8Array>>;
  /** Deletes the keys of a range; see `Client.deleteRange`. */
  deleteRange(options: DeleteRangeOptions): Promise<number>;
  /** Iterates over the changes of the keys; see `Client.watch`. */
  watch(options: WatchOptions & { readonly collections: boolean }): KeyWatch<WatchEvent | CollectionEvent>;
  watch(options?: WatchOptions): KeyWatch;
  /**
   * Runs `work`, commits its writes in one step, and returns its result. It is strictly serializable. After a conflict
   * `work` runs again, so it should have no other effects. If it throws, nothing is written. It must use `tx` for these keys,
   * and cannot write another space. The databases below 16 refuse it (`docs/reference/transactions.md`).
   *
   * @example await acme.transaction(async (tx) => tx.set('ada', `${Number(await tx.get('ada')) - 10}`));
   */
  transaction<Result>(work: (tx: Transaction) => Result | Promise<Result>, options?: OperationOptions): Promise<Result>;
}

/** The keys that Redis clients see after `SELECT`; get one with `db.database(number)`. */
export interface Database extends Keyspace, QuorumKeyCalls {
  /** The number with which the handle was made. */
  readonly number: number;
}

/** The methods of spaces and databases that return a promise. */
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
  'deleteMany',
  'deleteRange',
  'cas',
  'compareAndSet',
  'change',
  'quorumGet',
  'transaction',
] as const;

export function checkWatchOfKeys(options: WatchOptions): WatchOptions {
  if (checkedOptions(options).counters)
    throw badArgument('counters belong to no database or space: use db.watch({ counters: true }).');
  return options;
}

export function checkDatabase(number: number): void {
  if (Number.isInteger(number) && number >= 0 && number < DATABASES) return;
  const given = typeof number === 'string' ? `the text '${number}'` : String(number);
  throw badArgument(`a database is a whole number from 0 to ${DATABASES - 1}, not ${given}.`);
}
