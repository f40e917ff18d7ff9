import { MemDbError, RangeFilter, RowKind } from '@memdb/protocol';
import { ownKey } from '../calls/arguments.js';
import type { CallKind } from '../calls/call-options.js';
import type { CasOptions, Key, QuorumGetOptions, ReadOptions, SetOptions, WriteOptions } from '../options.js';
import type { CallContext } from '../request/call-context.js';
import { badArgument } from '../request/failures.js';
import type { ManyResult } from '../request/many-result.js';
import { refuseAsText } from '../request/no-text.js';
import type { QuorumGetResult, Version } from '../request/quorum-result.js';
import { textOf } from '../request/text.js';
import { nameCalls } from '../request/tracing.js';
import type { JsonCodec, Updater } from './json-codec.js';
import type { QuorumKeyCalls } from './key-calls.js';
import { checkedResults, resultsOf } from './many-keys.js';
import type { RangeOptions } from './ranges/range-options.js';
import { type RangeFolder, RangeScan, type RangeSource, type ReadRow } from './ranges/range-scan.js';
import type { SharedUpdates } from './shared-updates.js';
import type { ValueStore } from './value-store.js';

/** The result of a typed `quorumGet`. The answers of the single replicas stay text, since an old one need not match the schema. */
export interface JsonQuorumResult<Output> extends Omit<QuorumGetResult, 'value' | 'mostUpToDate'> {
  readonly value: Output | undefined;
  readonly mostUpToDate: Omit<Version, 'value'> & { readonly value: Output | undefined };
}

/** A key and its typed value. */
export interface JsonRow<Output> {
  readonly key: string;
  readonly value: Output;
  readonly isFolder?: undefined;
}

/** The keys of a space or a database as typed values, stored as JSON; get it with `db.json(schema)`. `Input` is what the schema accepts. */
export class JsonValues<Output, Input = Output> {
  readonly #keys: QuorumKeyCalls;
  readonly #codec: JsonCodec<Output, Input>;
  readonly #updates: SharedUpdates;
  readonly #ranges: RangeSource;
  readonly #store: ValueStore;

  static {
    refuseAsText(JsonValues.prototype, 'the result of json()', 'await its get(key)');
    nameCalls(
      JsonValues.prototype,
      'json.',
      ['get', 'getMany', 'set', 'setIfAbsent', 'delete', 'quorumGet', 'update'],
      (values) => ({
        store: values.#ranges.store,
      }),
    );
  }

  constructor(
    keys: QuorumKeyCalls,
    updates: SharedUpdates,
    ranges: RangeSource,
    store: ValueStore,
    codec: JsonCodec<Output, Input>,
  ) {
    this.#keys = keys;
    this.#codec = codec;
    this.#updates = updates;
    this.#ranges = ranges;
    this.#store = store;
  }

  /** Returns undefined if the key is absent. Fails with `wrong-type` if its value is not JSON, or does not match the schema. */
  async get(key: Key, options?: ReadOptions): Promise<Output | undefined> {
    return this.#codec.decode(await this.#keys.getBytes(key, options));
  }

  /** Returns a value for each key, in their order. It rejects as `db.getMany` does, also for a value that `get` would refuse. */
  async getMany(keys: Iterable<Key>, options?: ReadOptions): Promise<ManyResult<Output | undefined>[]> {
    const decode = async (result: ManyResult<Uint8Array | undefined>): Promise<ManyResult<Output | undefined>> => {
      if (result.error !== undefined) return result;
      try {
        return { ...result, value: await this.#codec.decode(result.value) };
      } catch (error) {
        if (error instanceof MemDbError) return { key: result.key, value: undefined, error };
        throw error;
      }
    };
    const results = await resultsOf(this.#keys.getManyBytes(keys, options));
    return checkedResults(await Promise.all(results.map(decode)), false);
  }

  /**
   * Replaces the whole value, and stores the schema's defaults with it. Fails with `bad-request` if JSON cannot hold the value exactly,
   * or if it does not match the schema.
   *
   * A field that the schema computes is stored only if the schema passes unknown fields on, as `z.looseObject` does. If the schema
   * would not accept its own default as JSON, as with `z.date()`, `set` and `update` fail.
   */
  async set(key: Key, value: Input, options?: SetOptions): Promise<void> {
    return this.#write(key, value, 'a set', options, (name, text, context) => this.#store.set(name, text, context));
  }

  /**
   * Like `set`, but only if the key is absent. Returns whether it has stored the value. It is a `cas`, so of all who try, one succeeds.
   *
   * @example if (!(await users.setIfAbsent('user:ada', { name: 'Ada' }))) throw new Error('the name is taken');
   */
  async setIfAbsent(key: Key, value: Input, options?: CasOptions): Promise<boolean> {
    return this.#write(key, value, 'a conditional write', options, (name, text, context) =>
      this.#store.replace(name, undefined, text, false, context),
    );
  }

  /** The write keeps its place among the client's calls, also if the schema is asynchronous. */
  #write<Result>(
    key: Key,
    value: Input,
    kind: CallKind,
    options: SetOptions | undefined,
    write: (name: Key, text: string, context: CallContext) => Promise<Result>,
  ): Promise<Result> {
    const [name, context] = [ownKey(key), this.#store.context(kind, options)];
    const text = this.#codec.encode(value);
    if (typeof text === 'string') return write(name, text, context);
    // It may fail before the call awaits it.
    text.catch(() => {});
    return this.#store.reserve(context, name, async (reservation) => {
      const written = write(name, await text, reservation.context);
      reservation.release();
      return written;
    });
  }

  /** Deletes `key`, whatever it holds. */
  delete(key: Key, options?: WriteOptions): Promise<void> {
    return this.#keys.delete(key, options);
  }

  /**
   * Iterates over the keys in order, and leaves out collections; see `Client.range`. A value that `get` would refuse fails its step of
   * the iteration, and the next step goes on after it.
   *
   * @example for await (const { value } of orders.range({ prefix: 'order:7:', reverse: true, limit: 20 })) show(value.total);
   */
  range(
    options?: Omit<RangeOptions, 'values' | 'delimiter'> & { readonly delimiter?: undefined },
  ): RangeScan<JsonRow<Output>>;
  range(options: Omit<RangeOptions, 'values'>): RangeScan<JsonRow<Output> | RangeFolder>;
  range(options: RangeOptions = {}): RangeScan<JsonRow<Output> | RangeFolder> {
    return typedRange(this.#ranges, options, (_, bytes) => this.#codec.decode(bytes) as Output | Promise<Output>);
  }

  async quorumGet(key: Key, options?: QuorumGetOptions): Promise<JsonQuorumResult<Output>> {
    const result = await this.#keys.quorumGet(key, options);
    const value = await this.#codec.decode(result.bytes);
    return { ...result, value, mostUpToDate: { ...result.mostUpToDate, value } };
  }

  /**
   * Stores what `change` makes of the key's value, by compare-and-set, and returns it. After a conflict `change` runs again, so it
   * should have no other effects. If it throws, nothing is written. The key keeps its expiry unless the options give one.
   * Fields that `change` leaves as they are, or that the schema hides from it, keep their stored JSON.
   *
   * A client's waiting updates of one key share a read and a write: their functions run one after the other, each on the result of
   * the one before. No call returns before that write is durable.
   *
   * An element of an array keeps its hidden fields if `change` returns the same object or an equal one, or a copy with
   * the same `id`. Without an `id`, the first text that differs in all elements serves as one, or else the index. A
   * copy with another `id`, or in another array, is a new element, and so is all input for the schema.
   *
   * If the stored JSON would keep a change from being read, as that of an old version does, the whole result is stored. The schema must
   * then read that result unchanged. Hidden fields stay unless they prevent this.
   *
   * It fails with `bad-request`, and writes nothing, where it would change more or less than `change` did. Examples are a
   * change to a field that the schema has renamed, and an element with hidden fields that may be a copy or a new one.
   *
   * @example const { left } = await stock.update('tea', (item = { left: 0 }) => ({ left: item.left + 12 }));
   */
  async update(key: Key, change: Updater<Output, Input>, options?: CasOptions): Promise<Output> {
    const context = this.#store.context('a conditional write', options);
    return this.#updates.run(this.#store, ownKey(key), this.#codec.updateBy(change), context);
  }
}

/** The range of typed values. Throws MemDbError for a bad option. */
export function typedRange<Output>(
  source: RangeSource,
  options: RangeOptions,
  decode: (name: Uint8Array, bytes: Uint8Array) => Output | Promise<Output>,
): RangeScan<JsonRow<Output> | RangeFolder> {
  if (options?.values === false)
    throw badArgument('typed values always come with their keys: use range on the database.');
  const rowOf = async (name: Uint8Array, bytes: Uint8Array): Promise<JsonRow<Output>> => ({
    key: textOf(name),
    value: await decode(name, bytes),
  });
  const read: ReadRow<JsonRow<Output> | RangeFolder> = (kind, name, bytes) =>
    kind === RowKind.folder ? { key: textOf(name), value: undefined, isFolder: true } : bytes && rowOf(name, bytes);
  return new RangeScan(source, options, read, RangeFilter.stringsAndFolders);
}
