import { CHANGE_COMMAND, encodeKeyChange, MemDbError, type RespValue, viewOf, type WireStamp } from '@memdb/protocol';
import {
  checkComparison,
  checkedBytes,
  checkedContent,
  checkedKey,
  checkedKeyBytes,
  checkedKeys,
  checkedPairs,
  ownKeyBytes,
  prefixOf,
} from '../calls/arguments.js';
import { type CallKind, checkOptions } from '../calls/call-options.js';
import { type Change, type ChangeResult, changeReplyDecoder, checkedChange } from '../calls/change.js';
import { KeyWatch } from '../calls/key-watch.js';
import { Scan } from '../calls/scan.js';
import { hasTakenEffect } from '../calls/serial-operation.js';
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
} from '../collections/replies.js';
import { SetOf } from '../collections/set-of.js';
import { SortedSet } from '../collections/sorted-set.js';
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
import type { ManyResult } from '../request/batch.js';
import { refuseAsText } from '../request/no-text.js';
import type { Version } from '../request/quorum-result.js';
import { textOf } from '../request/text.js';
import { nameCalls, runCall } from '../request/tracing.js';
import { CommitQueue } from './commit-queue.js';
import type { Keyspace } from './database.js';
import { checkWatchOfKeys, DATABASE_CALLS } from './database.js';
import { EntryScan, type ListNames } from './entries.js';
import { asPartOfCall } from './home.js';
import type { StandardSchema, Updates } from './json-codec.js';
import { JsonValues } from './json-values.js';
import type { CompareAndSetResult, Comparison } from './key-calls.js';
import { runManyCommands } from './many-commands.js';
import { checkedResults, failed, forManyKeys, type Outcome } from './many-keys.js';
import type { QueryNames } from './names-page.js';
import { type DeleteRangeOptions, deleteRange } from './ranges/delete-range.js';
import type { RangeOptions } from './ranges/range-options.js';
import { type RangeRow, RangeScan, readBytesRow, readTextRow } from './ranges/range-scan.js';
import { atomicRanges } from './ranges/range-sources.js';
import { expiryWords, type RootKey, type Words } from './root-key.js';
import { type ReplaceValue, SharedUpdates } from './shared-updates.js';
import type { Transaction } from './transaction.js';
import { TransactionRun } from './transaction.js';
import { TransactionCall } from './transaction-call.js';

const [readOptionalText, readOptionalBytes] = [optional(readText), optional(readBytes)];
const ignore = (): void => {};

/** The calls of a space or an atomic database. Each request is a few Redis commands on one stored key, and so is atomic. */
export abstract class AtomicKeys implements Keyspace {
  readonly #root: RootKey;

  static {
    refuseAsText(AtomicKeys.prototype, 'a space or a database', 'use its name or its number');
    nameCalls(AtomicKeys.prototype, '', DATABASE_CALLS, (keys) => keys.#root.home);
  }

  constructor(root: RootKey) {
    this.#root = root;
  }

  /** Lists the names with a prefix, from a place on. */
  protected abstract listNames(query: QueryNames, prefix: Uint8Array): ListNames;

  protected abstract createWatchSource(): WatchSource;

  get(key: Key, options?: ReadOptions): Promise<string | undefined> {
    return this.#run(['get', checkedKey(key)], 'a read', readOptionalText, options);
  }

  getBytes(key: Key, options?: ReadOptions): Promise<Uint8Array | undefined> {
    return this.#run(['get', checkedKey(key)], 'a read', readOptionalBytes, options);
  }

  async getVersion(key: Key, options?: ReadOptions): Promise<Version> {
    const name = checkedKeyBytes(key);
    const commands = ['get', 'pexpiretime', 'memdb.versions'].map((command) => [command, name]);
    this.#checkOptions('a read', options);
    const { replies, stamp } = await this.#root.query(commands, options);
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
    return this.#run(['exists', checkedKey(key)], 'a read', readBoolean, options);
  }

  set(key: Key, value: Value, options?: SetOptions): Promise<void> {
    return this.#run(setCommand(key, value, options), 'a set', ignore, options);
  }

  async setMany(entries: Iterable<readonly [Key, Value]>, options?: SetOptions): Promise<ManyResult<undefined>[]> {
    const pairs = checkedPairs(entries);
    const results = await forManyKeys(
      pairs.map(([key]) => key),
      (key, index) => setCommand(key, pairs[index]?.[1] as Value, options),
      (commands) => this.#runMany(commands, 'a set', () => undefined, options),
    );
    return checkedResults(results, true);
  }

  delete(key: Key, options?: WriteOptions): Promise<void> {
    return this.#run(['del', checkedKey(key)], 'a deletion', ignore, options);
  }

  async deleteMany(keys: Iterable<Key>, options?: WriteOptions): Promise<ManyResult<undefined>[]> {
    const results = await forManyKeys(
      checkedKeys(keys),
      (key) => ['del', checkedKey(key)],
      (commands) => this.#runMany(commands, 'a deletion', () => undefined, options),
    );
    return checkedResults(results, true);
  }

  deleteRange(options: DeleteRangeOptions): Promise<number> {
    const commandsOf = (keys: Uint8Array[]): Words[] => keys.map((key) => ['del', key]);
    const listings = {
      rangeBytes: (given: RangeOptions) => this.rangeBytes(asPartOfCall(given)),
      keysBytes: (given: KeysOptions = {}) => this.keysBytes(asPartOfCall(given)),
    };
    const deleteKeys = (keys: Uint8Array[], given: WriteOptions) =>
      this.#runMany(commandsOf(keys), 'a deletion', readBoolean, asPartOfCall(given));
    return this.#root.home.run(options, (_, given) => deleteRange(listings, deleteKeys, given));
  }

  async cas(key: Key, expected: Value | undefined, next: Value | undefined, options?: CasOptions): Promise<boolean> {
    return (await this.compareAndSet(key, { expected, next }, options)).applied;
  }

  async compareAndSet(key: Key, comparison: Comparison, options?: CasOptions): Promise<CompareAndSetResult> {
    const name = checkedKeyBytes(key);
    checkComparison(comparison);
    checkOptions('a conditional write', options);
    const write = conditionalWrite(name, comparison, options);
    const reads = ['get', 'memdb.versions'].map((command) => [command, name]);
    const { replies, stamp } = await (write === undefined
      ? this.#root.query(reads, options)
      : this.#root.execute([write, ...reads], options, true));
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
    checkOptions('change', options);
    const { wire, ttlMs } = checkedChange(change);
    const command = [CHANGE_COMMAND, checkedKeyBytes(key), encodeKeyChange(wire), ...(ttlMs === 0 ? [] : [`${ttlMs}`])];
    const reply = readBytes(checkedReply((await this.#root.execute([command], options, true)).replies[0]));
    return changeReplyDecoder(change)(reply, viewOf(reply), 0, reply.length);
  }

  async quorumGet(): Promise<never> {
    throw this.#refusal('is replicated as a whole, so quorumGet cannot compare the replicas of a key. Use get.');
  }

  keys(options?: KeysOptions): Scan<string, Uint8Array> {
    return this.#scan(options, readText);
  }

  keysBytes(options?: KeysOptions): Scan<Uint8Array, Uint8Array> {
    return this.#scan(options, readBytes);
  }

  json<Output = unknown, Input = Output>(schema?: StandardSchema<Input, Output>): JsonValues<Output, Input> {
    const root = this.#root;
    const run: Updates['run'] = (key, work, options) =>
      root.home.run(options, (shared, given) => {
        const { calls, ports } = root;
        shared.updates ??= new SharedUpdates({
          calls,
          ports,
          keys: this,
          replace: (...call) => this.#replace(...call),
        });
        return shared.updates.run(key, work, given);
      });
    return new JsonValues(this, { run }, atomicRanges(root), (...call) => root.whenReady(...call), schema);
  }

  watch(options: WatchOptions & { readonly collections: boolean }): KeyWatch<WatchEvent | CollectionEvent>;
  watch(options?: WatchOptions): KeyWatch;
  watch(options: WatchOptions = {}): KeyWatch<WatchEvent | CollectionEvent> {
    const { calls, ports } = this.#root;
    return new KeyWatch(calls, ports, checkWatchOfKeys(options), this.createWatchSource());
  }

  entries(options: EntriesOptions = {}): EntryScan {
    checkOptions('entries', options);
    const list = this.listNames(this.#root.createSeries(options), prefixOf(options));
    // Redis clients can store the empty key, which `getMany` refuses.
    const getMany: Keyspace['getMany'] = (keys, given) =>
      forManyKeys(
        [...keys],
        (key) => ['get', key],
        (commands) => this.#runMany(commands, 'a read', optional(readText), given),
      );
    return new EntryScan({ store: this.#root.home.store, getMany }, list, options);
  }

  range(options: RangeOptions = {}): RangeScan<RangeRow> {
    return new RangeScan(atomicRanges(this.#root), options, readTextRow);
  }

  rangeBytes(options: RangeOptions = {}): RangeScan<RangeRow<Uint8Array>> {
    return new RangeScan(atomicRanges(this.#root), options, readBytesRow);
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

  async transaction<Result>(
    work: (tx: Transaction) => Result | Promise<Result>,
    options?: OperationOptions,
  ): Promise<Result> {
    checkOptions('a transaction', options);
    const root = this.#root;
    const { calls, ports } = root;
    return root.home.run(options, (shared, given) => {
      shared.commits ??= new CommitQueue();
      return new TransactionCall({ calls, ports, commits: shared.commits }, given).run(
        (optionsOfRead) => new TransactionRun(root, ports, optionsOfRead),
        work,
      );
    });
  }

  async #replace(...[key, expected, next, options]: Parameters<ReplaceValue>): Promise<boolean> {
    const write = [...setCommand(key, next, undefined), 'ifeq', expected, 'keepttl'];
    return hasTakenEffect(checkedReply((await this.#root.execute([write], options, true)).replies[0]));
  }

  /** A key's stamp is its version. An absent key has version 0 in a space, and elsewhere the stamp of its database. */
  #stampOfKey(versions: RespValue | undefined, ofDatabase: WireStamp): WireStamp {
    const [version = 0] = arrayOf(readNumber)(checkedReply(versions));
    return { counter: version > 0 || this.#root.isSpace ? version : ofDatabase.counter, node: 0 };
  }

  #refusal(reason: string): MemDbError {
    const { isSpace, home } = this.#root;
    return new MemDbError('not-supported', `${isSpace ? 'A space' : `The atomic database ${home.store}`} ${reason}`);
  }

  /** It may throw at once, which `nameCalls` turns into a rejection. */
  #run<Result>(command: Words, call: CallKind, read: ReadReply<Result>, options?: ReadOptions): Promise<Result> {
    this.#checkOptions(call, options);
    return this.#root.run(command, call !== 'a read', read, options);
  }

  #checkOptions(call: CallKind, options: ReadOptions | undefined): void {
    if (options?.consistency === 'all')
      throw this.#refusal("decides each call at a majority, and cannot wait for 'all'. Leave consistency out.");
    checkOptions(call, options);
  }

  async #getMany<Result>(
    keys: Iterable<Key>,
    read: ReadReply<Result>,
    options?: ReadOptions,
  ): Promise<ManyResult<Result>[]> {
    const results = await forManyKeys(
      checkedKeys(keys),
      (key) => ['get', checkedKey(key)],
      (commands) => this.#runMany(commands, 'a read', read, options),
    );
    return checkedResults(results, false);
  }

  /** Never rejects. */
  async #runMany<Result>(
    commands: readonly Words[],
    call: CallKind,
    read: ReadReply<Result>,
    options: ReadOptions | undefined,
  ): Promise<Outcome<Result>[]> {
    try {
      this.#checkOptions(call, options);
      const isWrite = call !== 'a read';
      return await runManyCommands(this.#root, { commands, isWrite, read }, options);
    } catch (error) {
      return commands.map(() => failed(error));
    }
  }

  #scan<Read>(options: KeysOptions | undefined, read: ReadReply<Read>): Scan<Read, Uint8Array> {
    checkOptions('a listing', options);
    const list = this.listNames(this.#root.createSeries(options), prefixOf(options));
    return new Scan(new Uint8Array(0), async (place: Uint8Array) => {
      const { items, next } = await runCall('keys', options?.prefix, this.#root.home.store, () => list(place));
      return { items: items.map(({ name }) => read(name)), next };
    });
  }

  #commandsOf(key: Key): CollectionCommands {
    const name = ownKeyBytes(key);
    return new CollectionCommands(this.#root.calls, typeof key === 'string' ? key : name, this.#root.homeOf(name));
  }
}

function setCommand(key: Key, value: Value, options: CasOptions | undefined): Words {
  return ['set', checkedKey(key), checkedContent(value), ...expiryWords(options)];
}

/** The command for a compare-and-set; undefined if it only asks whether the key is absent. */
function conditionalWrite(name: Uint8Array, { expected, next }: Comparison, options?: CasOptions): Words | undefined {
  if (next === undefined) return expected === undefined ? undefined : ['delifeq', name, checkedBytes(expected)];
  return [...setCommand(name, next, options), ...(expected === undefined ? ['nx'] : ['ifeq', checkedBytes(expected)])];
}
