import { CHANGE_COMMAND, encodeKeyChange, type RespValue, viewOf, type WireStamp } from '@memdb/protocol';
import {
  checkComparison,
  checkedKeys,
  checkedOptions,
  checkedPairs,
  comparedValue,
  ownKey,
} from '../calls/arguments.js';
import { type CallKind, checkOptions } from '../calls/call-options.js';
import { type Change, type ChangeResult, changeReplyDecoder, checkedChange } from '../calls/change.js';
import { KeyWatch } from '../calls/key-watch.js';
import { hasTakenEffect } from '../calls/resolve.js';
import { Scan } from '../calls/scan.js';
import type { CollectionEvent, WatchEvent } from '../calls/watch-event.js';
import type { WatchSource } from '../calls/watch-source.js';
import { CollectionCommands } from '../collections/collection-commands.js';
import { Hash } from '../collections/hash.js';
import { List } from '../collections/list.js';
import {
  arrayOf,
  checkedReply,
  optional,
  type ReadReply,
  readBoolean,
  readBytes,
  readNumber,
  readText,
  replyReader,
} from '../collections/replies.js';
import { SetOf } from '../collections/set-of.js';
import { SortedSet } from '../collections/sorted-set.js';
import type { Reservation } from '../dispatch/reservation.js';
import type {
  CasOptions,
  EntriesOptions,
  Key,
  KeysOptions,
  OperationOptions,
  ReadOptions,
  SetOptions,
  Value,
  WatchOptions,
  WriteOptions,
} from '../options.js';
import type { CallContext } from '../request/call-context.js';
import { badArgument } from '../request/failures.js';
import type { ManyResult } from '../request/many-result.js';
import { refuseAsText } from '../request/no-text.js';
import type { Version } from '../request/quorum-result.js';
import type { ReadBody } from '../request/request.js';
import { textOf } from '../request/text.js';
import { beginCall, nameCalls, runCall } from '../request/tracing.js';
import { AtomicValues, atomicContextOf, BYTES, NOTHING, refusalOf, setCommand } from './atomic-values.js';
import type { Keyspace } from './database.js';
import { checkWatchOfKeys, DATABASE_CALLS } from './database.js';
import { EntryScan, type NameListing } from './entries.js';
import { JsonCodec, type StandardSchema } from './json-codec.js';
import { JsonValues } from './json-values.js';
import type { CompareAndSetResult, Comparison } from './key-calls.js';
import { runManyCommands } from './many-commands.js';
import { checkedResults, failed, forManyKeys, type Outcome } from './many-keys.js';
import { checkedDeletion, type DeleteRangeOptions, deleteRange } from './ranges/delete-range.js';
import type { RangeOptions } from './ranges/range-options.js';
import { type RangeRow, RangeScan, type RangeSource, readBytesRow, readTextRow } from './ranges/range-scan.js';
import { atomicRanges } from './ranges/range-sources.js';
import { CONDITIONAL, NO_KEYS, type RootKey, type Words } from './root-key.js';
import type { Transaction } from './transaction.js';
import { TransactionCall } from './transaction-call.js';

const [TEXT, BOOLEAN] = [replyReader(optional(readText)), replyReader(readBoolean)];
/** Their one request names them. */
const DIRECT_CALLS: readonly string[] = ['get', 'getBytes', 'contains', 'set', 'delete'];

/** The calls of a space or an atomic database. Each request is a few Redis commands on one stored key, and so is atomic. */
export abstract class AtomicKeys implements Keyspace {
  readonly #root: RootKey;

  static {
    refuseAsText(AtomicKeys.prototype, 'a space or a database', 'use its name or its number');
    const names = DATABASE_CALLS.filter((name) => !DIRECT_CALLS.includes(name));
    nameCalls(AtomicKeys.prototype, '', names, (keys) => keys.#root);
  }

  constructor(root: RootKey) {
    this.#root = root;
  }

  /** Checks the options of a listing. With `parent`, its pages are steps of that running call. */
  protected abstract listNames(options: KeysOptions, wantsValues: boolean, parent?: Reservation): NameListing;

  protected abstract createRanges(): RangeSource;

  protected abstract createWatchSource(): WatchSource;

  get(key: Key, options?: ReadOptions): Promise<string | undefined> {
    return this.#run('get', 'a read', 'get', key, TEXT, options);
  }

  getBytes(key: Key, options?: ReadOptions): Promise<Uint8Array | undefined> {
    return this.#run('getBytes', 'a read', 'get', key, BYTES, options);
  }

  async getVersion(key: Key, options?: ReadOptions): Promise<Version> {
    const name = ownKey(key);
    const commands = ['get', 'pexpiretime', 'memdb.versions'].map((command) => [command, name]);
    const { replies, stamp } = await this.#root.query(commands, this.#context('a read', options), [name]);
    const bytes = optional(readBytes)(checkedReply(replies[0]));
    const expiresAtMs = readNumber(checkedReply(replies[1]));
    const version = { value: bytes && textOf(bytes), bytes, stamp: this.#stampOfKey(replies[2], stamp) };
    return expiresAtMs < 0 ? version : { ...version, expiresAt: new Date(expiresAtMs) };
  }

  getMany(keys: Iterable<Key>, options?: ReadOptions): Promise<ManyResult<string | undefined>[]> {
    return this.#getMany(keys, optional(readText), options);
  }

  getManyBytes(keys: Iterable<Key>, options?: ReadOptions): Promise<ManyResult<Uint8Array | undefined>[]> {
    return this.#getMany(keys, optional(readBytes), options);
  }

  contains(key: Key, options?: ReadOptions): Promise<boolean> {
    return this.#run('contains', 'a read', 'exists', key, BOOLEAN, options);
  }

  set(key: Key, value: Value, options?: SetOptions): Promise<void> {
    return beginCall('set', key, this.#root.store, () => {
      const context = this.#context('a set', options, 'set', key);
      return this.#root.run(setCommand(key, value, context), true, NOTHING, context);
    });
  }

  async setMany(entries: Iterable<readonly [Key, Value]>, options?: SetOptions): Promise<ManyResult<undefined>[]> {
    const [pairs, context] = [checkedPairs(entries), this.#context('a set', options)];
    const results = await forManyKeys(
      pairs.map(([key]) => key),
      (key, index) => setCommand(key, pairs[index]?.[1] as Value, context),
      (commands) => this.#runMany(commands, true, () => undefined, context),
    );
    return checkedResults(results, true);
  }

  delete(key: Key, options?: WriteOptions): Promise<void> {
    return this.#run('delete', 'a deletion', 'del', key, NOTHING, options);
  }

  async deleteMany(keys: Iterable<Key>, options?: WriteOptions): Promise<ManyResult<undefined>[]> {
    const context = this.#context('a deletion', options);
    const results = await forManyKeys(
      checkedKeys(keys),
      (key) => ['del', ownKey(key)],
      (commands) => this.#runMany(commands, true, () => undefined, context),
    );
    return checkedResults(results, true);
  }

  deleteRange(options: DeleteRangeOptions): Promise<number> {
    const root = this.#root;
    const steps = checkedDeletion(options);
    return root.reserve(this.#context('deleteRange', options), NO_KEYS, (call) => {
      const listings = {
        rangeBytes: (given: RangeOptions) => new RangeScan(atomicRanges(root, call), given, readBytesRow),
        keysBytes: (given?: KeysOptions) => this.#scan(given, readBytes, call),
      };
      const commandsOf = (keys: Uint8Array[]): Words[] => keys.map((key) => ['del', key]);
      return deleteRange(listings, (keys) => this.#runMany(commandsOf(keys), true, readBoolean, call.context), steps);
    });
  }

  async cas(key: Key, expected: Value | undefined, next: Value | undefined, options?: CasOptions): Promise<boolean> {
    return (await this.compareAndSet(key, { expected, next }, options)).applied;
  }

  async compareAndSet(key: Key, comparison: Comparison, options?: CasOptions): Promise<CompareAndSetResult> {
    const name = ownKey(key);
    checkComparison(comparison);
    const context = this.#root.calls.context('a conditional write', options);
    const write = conditionalWrite(name, comparison, context);
    const reads = ['get', 'memdb.versions'].map((command) => [command, name]);
    const { replies, stamp } = await (write === undefined
      ? this.#root.query(reads, context, [name])
      : this.#root.execute([write, ...reads], context, [name], CONDITIONAL));
    const [verdict, value] = [checkedReply(replies[0]), checkedReply(replies.at(-2))];
    const applied = write === undefined ? value === null : hasTakenEffect(verdict);
    const actualBytes = applied ? undefined : optional(readBytes)(value);
    return {
      applied,
      actual: actualBytes && textOf(actualBytes),
      actualBytes,
      stamp: this.#stampOfKey(replies.at(-1), stamp),
    };
  }

  async change(key: Key, change: Change, options?: OperationOptions): Promise<ChangeResult> {
    const [name, context] = [ownKey(key), this.#root.calls.context('change', options)];
    const [{ wire, ttlMs }, decode] = [checkedChange(change), changeReplyDecoder(change)];
    const command = [CHANGE_COMMAND, name, encodeKeyChange(wire), ...(ttlMs === 0 ? [] : [`${ttlMs}`])];
    const reply = readBytes(
      checkedReply((await this.#root.execute([command], context, [name], CONDITIONAL)).replies[0]),
    );
    return decode(reply, viewOf(reply), 0, reply.length);
  }

  async quorumGet(): Promise<never> {
    throw refusalOf(
      this.#root,
      'is replicated as a whole, so quorumGet cannot compare the replicas of a key. Use get.',
    );
  }

  keys(options?: KeysOptions): Scan<string, Uint8Array> {
    return this.#scan(options, readText);
  }

  keysBytes(options?: KeysOptions): Scan<Uint8Array, Uint8Array> {
    return this.#scan(options, readBytes);
  }

  json<Output = unknown, Input = Output>(schema?: StandardSchema<Input, Output>): JsonValues<Output, Input> {
    const root = this.#root;
    return new JsonValues(
      this,
      root.client.updates,
      this.createRanges(),
      new AtomicValues(root),
      new JsonCodec(schema),
    );
  }

  watch(options: WatchOptions & { readonly collections: boolean }): KeyWatch<WatchEvent | CollectionEvent>;
  watch(options?: WatchOptions): KeyWatch;
  watch(options: WatchOptions = {}): KeyWatch<WatchEvent | CollectionEvent> {
    const { calls, ports } = this.#root.client;
    this.#root.checkCall(false);
    return new KeyWatch(calls, ports, checkWatchOfKeys(options), this.createWatchSource());
  }

  entries(options: EntriesOptions = {}): EntryScan {
    const { prefix, snapshot, timeoutMs, signal } = checkedOptions(options);
    const context = this.#context('entries', { ...options, snapshot: undefined } as ReadOptions);
    const list = this.listNames(
      { ...('prefix' in options && { prefix }), snapshot, timeoutMs, signal } as KeysOptions,
      true,
    );
    // Redis clients can store the empty key, which `getMany` refuses.
    const getMany: Keyspace['getMany'] = (keys) =>
      forManyKeys(
        [...keys],
        (key) => ['get', key],
        (commands) => this.#runMany(commands, false, optional(readText), context),
      );
    return new EntryScan({ store: this.#root.store, getMany }, list, options);
  }

  range(options: RangeOptions = {}): RangeScan<RangeRow> {
    return new RangeScan(this.createRanges(), options, readTextRow);
  }

  rangeBytes(options: RangeOptions = {}): RangeScan<RangeRow<Uint8Array>> {
    return new RangeScan(this.createRanges(), options, readBytesRow);
  }

  hash(key: Key): Hash {
    return new Hash(this.#commandsOf(key), readText);
  }

  setOf(key: Key): SetOf {
    return new SetOf(this.#commandsOf(key), readText);
  }

  sortedSet(key: Key): SortedSet {
    return new SortedSet(this.#commandsOf(key), readText);
  }

  list(key: Key): List {
    return new List(this.#commandsOf(key), readText);
  }

  transaction<Result>(
    work: (tx: Transaction) => Result | Promise<Result>,
    options?: OperationOptions,
  ): Promise<Result> {
    const root = this.#root;
    const context = root.calls.context('a transaction', options);
    if (typeof work !== 'function') throw badArgument('transaction takes a function, such as async (tx) => { … }.');
    return root.reserve(context, NO_KEYS, (call, stored) => new TransactionCall(root, stored, call).run(work), false);
  }

  /** A key's stamp is its version. An absent key has version 0 in a space, and elsewhere the stamp of its database. */
  #stampOfKey(versions: RespValue | undefined, ofDatabase: WireStamp): WireStamp {
    const [version = 0] = arrayOf(readNumber)(checkedReply(versions));
    return { counter: version > 0 || this.#root.isSpace ? version : ofDatabase.counter, node: 0 };
  }

  /** A call that is one command with nothing but its key. Hot path. */
  #run<Result>(
    call: string,
    kind: CallKind,
    verb: string,
    key: Key,
    read: ReadBody<Result>,
    options?: ReadOptions,
  ): Promise<Result> {
    return beginCall(call, key, this.#root.store, () =>
      this.#root.run([verb, ownKey(key)], kind !== 'a read', read, this.#context(kind, options, call, key)),
    );
  }

  /** For the calls that have a choice of consistency in the main store. */
  #context(kind: CallKind, options: ReadOptions | undefined, call?: string, key?: Key): CallContext {
    return atomicContextOf(this.#root, kind, options, call, key);
  }

  async #getMany<Result>(
    keys: Iterable<Key>,
    read: ReadReply<Result>,
    options?: ReadOptions,
  ): Promise<ManyResult<Result>[]> {
    const context = this.#context('a read', options);
    const results = await forManyKeys(
      checkedKeys(keys),
      (key) => ['get', ownKey(key)],
      (commands) => this.#runMany(commands, false, read, context),
    );
    return checkedResults(results, false);
  }

  /** Never rejects. */
  #runMany<Result>(
    commands: readonly Words[],
    isWrite: boolean,
    read: ReadReply<Result>,
    context: CallContext,
  ): Promise<Outcome<Result>[]> {
    return runManyCommands(this.#root, { commands, isWrite, read }, context).catch((error) =>
      commands.map(() => failed(error)),
    );
  }

  #scan<Read>(options: KeysOptions | undefined, read: ReadReply<Read>, parent?: Reservation): Scan<Read, Uint8Array> {
    checkOptions('a listing', { ...checkedOptions(options ?? {}), snapshot: undefined });
    const { list, close } = this.listNames(options ?? {}, false, parent);
    const fetchPage = async (place: Uint8Array) => {
      const { items, next } = await runCall('keys', options?.prefix, this.#root.store, () => list(place));
      return { items: items.map(({ name }) => read(name)), next };
    };
    return new Scan(new Uint8Array(0), fetchPage, close);
  }

  #commandsOf(key: Key): CollectionCommands {
    return new CollectionCommands(this.#root.calls, ownKey(key), this.#root);
  }
}

/** The command for a compare-and-set; undefined if it only asks whether the key is absent. */
function conditionalWrite(name: Key, { expected, next }: Comparison, context: CallContext): Words | undefined {
  if (next === undefined) return expected === undefined ? undefined : ['delifeq', name, comparedValue(expected)];
  return [...setCommand(name, next, context), ...(expected === undefined ? ['nx'] : ['ifeq', comparedValue(expected)])];
}
