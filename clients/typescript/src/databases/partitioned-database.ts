import { Buffer } from 'node:buffer';
import type { ScanPlace, ScanReply } from '@memdb/protocol';
import {
  databaseKeyPrefix,
  databaseOfBytes,
  decodeChangeReply,
  decodeScanRequest,
  encodeScanRequest,
  MemDbError,
  Opcode,
  viewOf,
} from '@memdb/protocol';
import {
  checkedBytes,
  checkedKeyBytes,
  checkedKeys,
  checkedPairs,
  ownKey,
  ownKeyBytes,
  prefixOf,
} from '../calls/arguments.js';
import type { CallKind } from '../calls/call-options.js';
import type { Calls } from '../calls/calls.js';
import { type Change, type ChangeResult, casRequest, readCasVerdict, wireChangeRequest } from '../calls/change.js';
import { KeyScan, SCAN_START } from '../calls/key-scan.js';
import { KeyWatch } from '../calls/key-watch.js';
import type { CollectionEvent, WatchEvent } from '../calls/watch-event.js';
import { pollLogsAs } from '../calls/watch-source.js';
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
import type { ClientPorts } from '../ports.js';
import { FOR_EVER, GET_BYTES, SET } from '../request/key-requests.js';
import type { ManyResult } from '../request/many-result.js';
import { refuseAsText } from '../request/no-text.js';
import type { QuorumGetResult, Version } from '../request/quorum-result.js';
import { ownersOf, scanRequest } from '../request/request.js';
import { textOf } from '../request/text.js';
import { nameCalls, runCall } from '../request/tracing.js';
import type { Database } from './database.js';
import { checkWatchOfKeys, DATABASE_CALLS } from './database.js';
import type { ListNames } from './entries.js';
import { EntryScan } from './entries.js';
import { JsonCodec, type StandardSchema } from './json-codec.js';
import { JsonValues } from './json-values.js';
import type { CompareAndSetResult, Comparison, QuorumKeyCalls } from './key-calls.js';
import { checkedResults, failed, forManyKeys, resultsOf } from './many-keys.js';
import { checkedDeletion, type DeleteRangeOptions, deleteRange } from './ranges/delete-range.js';
import type { RangeOptions } from './ranges/range-options.js';
import { type RangeRow, RangeScan, type RangeSource, readBytesRow, readTextRow } from './ranges/range-scan.js';
import { partitionedRanges } from './ranges/range-sources.js';
import type { AtomicContext } from './root-key.js';
import type { SharedUpdates } from './shared-updates.js';
import type { Space } from './space.js';
import type { ValueStore } from './value-store.js';

type MainStore = QuorumKeyCalls & { space(name: Key): Space };

/** One of the databases 0 to 15. Its keys are those of the client, behind the prefix of the database. */
export class PartitionedDatabase implements Database {
  readonly number: number;
  readonly #client: MainStore;
  readonly #calls: Calls;
  readonly #prefix: Uint8Array;
  readonly #ports: ClientPorts;
  readonly #updates: SharedUpdates;
  readonly #ranges: RangeSource;

  static {
    refuseAsText(PartitionedDatabase.prototype, 'a database', 'use its number');
    nameCalls(PartitionedDatabase.prototype, '', DATABASE_CALLS, ({ number }) => ({ store: number }));
  }

  constructor(number: number, client: MainStore, { calls, ports, updates }: AtomicContext) {
    this.#ports = ports;
    this.#updates = updates;
    this.number = number;
    this.#client = client;
    this.#calls = calls;
    this.#prefix = databaseKeyPrefix(number);
    this.#ranges = partitionedRanges(number, calls);
  }

  async get(key: Key, options?: ReadOptions): Promise<string | undefined> {
    return this.#client.get(this.#stored(key), options);
  }

  async getBytes(key: Key, options?: ReadOptions): Promise<Uint8Array | undefined> {
    return this.#client.getBytes(this.#stored(key), options);
  }

  async getVersion(key: Key, options?: ReadOptions): Promise<Version> {
    return this.#client.getVersion(this.#stored(key), options);
  }

  async getMany(keys: Iterable<Key>, options?: ReadOptions): Promise<ManyResult<string | undefined>[]> {
    const read = (stored: Key[]) => resultsOf(this.#client.getMany(stored, options));
    return checkedResults(await forManyKeys(checkedKeys(keys), this.#stored, read), false);
  }

  async getManyBytes(keys: Iterable<Key>, options?: ReadOptions): Promise<ManyResult<Uint8Array | undefined>[]> {
    const read = (stored: Key[]) => resultsOf(this.#client.getManyBytes(stored, options));
    return checkedResults(await forManyKeys(checkedKeys(keys), this.#stored, read), false);
  }

  async contains(key: Key, options?: ReadOptions): Promise<boolean> {
    return this.#client.contains(this.#stored(key), options);
  }

  async set(key: Key, value: Value, options?: SetOptions): Promise<void> {
    return this.#client.set(this.#stored(key), value, options);
  }

  async setMany(entries: Iterable<readonly [Key, Value]>, options?: SetOptions): Promise<ManyResult<undefined>[]> {
    const pairs = checkedPairs(entries);
    const results = await forManyKeys(
      pairs.map(([key]) => key),
      (key, index) => [this.#stored(key), pairs[index]?.[1] as Value] as const,
      (stored) => resultsOf(this.#client.setMany(stored, options)),
    );
    return checkedResults(results, true);
  }

  async delete(key: Key, options?: WriteOptions): Promise<void> {
    return this.#client.delete(this.#stored(key), options);
  }

  async deleteMany(keys: Iterable<Key>, options?: WriteOptions): Promise<ManyResult<undefined>[]> {
    const remove = (stored: Key[]) => resultsOf(this.#client.deleteMany(stored, options));
    return checkedResults(await forManyKeys(checkedKeys(keys), this.#stored, remove), true);
  }

  deleteRange(options: DeleteRangeOptions): Promise<number> {
    const deleteKeys = async (keys: Uint8Array[], given: WriteOptions) => {
      // A stored key may be the prefix alone, which no call can name.
      const named = keys.filter(({ length }) => length !== 0);
      const mayHaveSpaces = this.number === 0;
      const { consistency: _, ...ofDrop } = given;
      const drop = (key: Key) =>
        this.#client
          .space(key)
          .drop(ofDrop)
          .then((value) => ({ value, error: undefined }), failed);
      return Promise.all(
        (await resultsOf(this.deleteMany(named, given))).map(({ key, error }) =>
          mayHaveSpaces && error?.code === 'wrong-type' ? drop(key) : { value: error === undefined, error },
        ),
      );
    };
    return deleteRange(this, deleteKeys, checkedDeletion(options));
  }

  async cas(key: Key, expected: Value | undefined, next: Value | undefined, options?: CasOptions): Promise<boolean> {
    return this.#client.cas(this.#stored(key), expected, next, options);
  }

  async compareAndSet(key: Key, comparison: Comparison, options?: CasOptions): Promise<CompareAndSetResult> {
    return this.#client.compareAndSet(this.#stored(key), comparison, options);
  }

  async change(key: Key, change: Change, options?: OperationOptions): Promise<ChangeResult> {
    return this.#client.change(this.#stored(key), change, options);
  }

  async quorumGet(key: Key, options?: QuorumGetOptions): Promise<QuorumGetResult> {
    return this.#client.quorumGet(this.#stored(key), options);
  }

  keys(options?: KeysOptions): KeyScan<string> {
    return this.#scan(options, textOf);
  }

  keysBytes(options?: KeysOptions): KeyScan<Uint8Array> {
    return this.#scan(options, (bytes) => bytes);
  }

  json<Output = unknown, Input = Output>(schema?: StandardSchema<Input, Output>): JsonValues<Output, Input> {
    return new JsonValues(this, this.#updates, this.#ranges, this.#values, new JsonCodec(schema));
  }

  watch(options: WatchOptions & { readonly collections: boolean }): KeyWatch<WatchEvent | CollectionEvent>;
  watch(options?: WatchOptions): KeyWatch;
  watch(options: WatchOptions = {}): KeyWatch<WatchEvent | CollectionEvent> {
    return new KeyWatch(
      this.#calls,
      this.#ports,
      checkWatchOfKeys(options),
      pollLogsAs(this.#listed, (key) => (this.#has(key) ? this.#shown(key) : undefined)),
    );
  }

  entries(options: EntriesOptions = {}): EntryScan {
    const ask = this.#pages('entries', options);
    const encode = (place: ScanPlace): Uint8Array => encodeScanRequest(place, new Uint8Array(0));
    const list: ListNames = async (from) => {
      const { keys, next } = await ask(
        from.length === 0 ? SCAN_START : decodeScanRequest(from, viewOf(from), 0, from.length).place,
      );
      const items = keys.map((key) => ({ name: this.#shown(key), place: () => encode(this.#calls.placeAfter(key)) }));
      return { items, next: next && encode(next) };
    };
    // A stored key may be the prefix alone, which no call can name.
    const getMany: Database['getMany'] = async (keys, given) =>
      (await resultsOf(this.getMany(keys, given))).map((result) =>
        result.key.length === 0 ? { key: result.key, value: undefined, error: undefined } : result,
      );
    return new EntryScan({ store: this.number, getMany }, { list }, options);
  }

  range(options: RangeOptions = {}): RangeScan<RangeRow> {
    return new RangeScan(this.#ranges, options, readTextRow);
  }

  rangeBytes(options: RangeOptions = {}): RangeScan<RangeRow<Uint8Array>> {
    return new RangeScan(this.#ranges, options, readBytesRow);
  }

  hash(key: Key): Hash {
    return this.#client.hash(this.#stored(key));
  }

  setOf(key: Key): SetOf {
    return this.#client.setOf(this.#stored(key));
  }

  sortedSet(key: Key): SortedSet {
    return this.#client.sortedSet(this.#stored(key));
  }

  list(key: Key): List {
    return this.#client.list(this.#stored(key));
  }

  async transaction(): Promise<never> {
    throw new MemDbError(
      'not-supported',
      `Database ${this.number} has no transactions, since its keys lie all over the cluster. Put the keys that change together into a space, such as db.space('tenant:acme'), or use cas for a single key.`,
    );
  }

  /** Text stays text where it can, since that is encoded straight into the connection. Hot path. */
  readonly #stored = (key: Key): Key =>
    this.number === 0 && typeof key === 'string' ? ownKey(key) : Buffer.concat([this.#prefix, checkedKeyBytes(key)]);

  readonly #values: ValueStore = {
    context: (kind, options) => this.#calls.context(kind, options),
    reserve: (context, key, work) => {
      const target = key === undefined ? undefined : ownersOf(ownKeyBytes(this.#whole(key)));
      return this.#calls.reserve(context, target).run((reservation) => work(reservation, `database ${this.number}`));
    },
    read: (key, context) => this.#calls.sendForKey(GET_BYTES, this.#whole(key), '', context),
    set: (key, text, context) => this.#calls.sendForKey(SET, this.#whole(key), text, context),
    replace: async (key, expected, text, keepsExpiry, context) => {
      if (expected === undefined || !keepsExpiry)
        return this.#calls.send(casRequest(this.#whole(key), expected, text, context, readCasVerdict), context);
      // The reply has no value, since a key could not give a retry its former one.
      const change = {
        condition: { kind: 'value', value: expected },
        effect: { kind: 'put', value: checkedBytes(text) },
        expiry: { kind: 'keep' },
        tells: 'nothing',
      } as const;
      return (await this.#calls.send(wireChangeRequest(this.#whole(key), change, FOR_EVER, decodeChangeReply), context))
        .applied;
    },
  };

  /** With the client's `keyPrefix` too. */
  #whole(key: Key): Key {
    return this.#calls.prefix.stored(this.#stored(key));
  }

  #scan<Read>(options: KeysOptions | undefined, read: (bytes: Uint8Array) => Read): KeyScan<Read> {
    const ask = this.#pages('a listing', options);
    return new KeyScan(
      (place) => runCall('keys', options?.prefix, this.number, () => ask(place)),
      (key) => read(this.#shown(key)),
    );
  }

  #pages(kind: CallKind, options: KeysOptions | undefined): (place: ScanPlace) => Promise<ScanReply> {
    const context = this.#calls.context(kind, options);
    const prefix = this.#listed(prefixOf(options));
    const ask = this.#calls.createSeriesSender();
    return async (place) => {
      const page = await ask(scanRequest(Opcode.scan, place, prefix), context);
      return { ...page, keys: page.keys.filter((key) => this.#has(key)) };
    };
  }

  readonly #listed = (prefix: Uint8Array): Uint8Array =>
    this.#calls.prefix.ofListing(Buffer.concat([this.#prefix, prefix]));

  #shown(key: Uint8Array): Uint8Array {
    return this.#calls.prefix.shown(key).subarray(this.#prefix.length);
  }

  /** Database 0 has no prefix that would keep the keys of the others out. */
  #has(key: Uint8Array): boolean {
    return databaseOfBytes(key, 0, key.length) === this.number;
  }
}
