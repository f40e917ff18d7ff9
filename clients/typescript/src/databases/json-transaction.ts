import type { CasOptions, Key } from '../options.js';
import type { Updater } from './json-codec.js';
import type { JsonRow } from './json-values.js';
import type { TransactionRangeOptions } from './ranges/range-options.js';
import type { RangeFolder, RangeScan } from './ranges/range-scan.js';

/** The keys of a transaction as typed values; get it with `tx.json(schema)`. */
export interface JsonTransaction<Output, Input = Output> {
  get(key: Key): Promise<Output | undefined>;
  /** Like `tx.range`, but it leaves out collections; see `JsonValues.range`. */
  range(
    options?: Omit<TransactionRangeOptions, 'values' | 'delimiter'> & { readonly delimiter?: undefined },
  ): RangeScan<JsonRow<Output>>;
  range(options: Omit<TransactionRangeOptions, 'values'>): RangeScan<JsonRow<Output> | RangeFolder>;
  /**
   * Replaces the whole value and its expiry. It returns a promise, which must be awaited, only if the schema validates asynchronously.
   * If a schema has changed the key's value in this transaction's `get`, it fails with `bad-request`; use `update` then.
   */
  set(key: Key, value: Input, expiry?: Pick<CasOptions, 'ttlMs' | 'expiresAt'>): void | Promise<void>;
  /**
   * Stores what `change` makes of the key's value at the commit, by the rules of `JsonValues.update`, and returns it. Await it.
   * If it fails, so does the transaction.
   *
   * @example await tx.json(Plan).update('plan:7', (plan) => ({ ...plan, name: 'Team' }));
   */
  update(key: Key, change: Updater<Output, Input>, expiry?: Pick<CasOptions, 'ttlMs' | 'expiresAt'>): Promise<Output>;
  delete(key: Key): void;
}
