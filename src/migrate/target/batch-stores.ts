import type { Client, MemDbError } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import { lifetimeUntil, type RespValue } from '@memdb/protocol';
import { UNCHANGED } from '../../redis/proposer/sent-commands.js';
import type { KeyEntry, StringEntry } from '../entry.js';
import { errorOf, type Words } from '../replies.js';
import { isTooLarge, type KeyCommand, type KeyCommands, withKey } from './key-commands.js';
import { StagedCollection } from './staged-collection.js';
import { replaceCommands } from './write-commands.js';
import { isItemError, refusalOf, type WriteOptions } from './write-options.js';

/** What became of an item: undefined if it is written, and `kept` if its key has appeared meanwhile and stays. */
export type ItemOutcome = Error | 'kept' | undefined;

/** Where batches of keys go. The keys of one batch all differ. */
export interface BatchStore<Item extends KeyEntry> {
  /** The most keys in a batch, and the most batches in flight. */
  readonly batchItems: number;
  readonly batchesInFlight: number;
  /** An invalid key counts as missing, so that its write reports it. */
  exist(items: readonly Item[]): Promise<readonly boolean[]>;
  /** A MemDbError that is retryable asks for the write to be repeated. */
  write(items: readonly Item[]): Promise<readonly ItemOutcome[]>;
}

/** The strings of the databases 0 to 15, as plain writes. */
export class PlainStore implements BatchStore<StringEntry> {
  readonly batchItems: number = 1024;
  readonly batchesInFlight: number = 4;
  readonly #options: WriteOptions;

  constructor(options: WriteOptions) {
    this.#options = options;
  }

  exist(items: readonly StringEntry[]): Promise<boolean[]> {
    const { client, timeoutMs } = this.#options;
    const orMissing = (error: unknown): boolean | Promise<never> =>
      isItemError(error) ? false : Promise.reject(error);
    return Promise.all(
      items.map(({ key }) => client.contains(key, { timeoutMs, consistency: 'quorum' }).catch(orMissing)),
    );
  }

  async write(items: readonly StringEntry[]): Promise<ItemOutcome[]> {
    const { client, timeoutMs, onRepeated } = this.#options;
    const lasting = items.filter(({ expiresAtMs }) => expiresAtMs === undefined);
    const expiring = items.filter(({ expiresAtMs }) => expiresAtMs !== undefined);
    const [results, single] = await Promise.all([
      resultsOf(
        client.setMany(
          lasting.map(({ key, value }) => [key, value] as const),
          { timeoutMs },
        ),
      ),
      Promise.all(expiring.map((item) => this.#setWithExpiry(client, item))),
    ]);
    let [many, one] = [0, 0];
    return items.map((item) => {
      const error = item.expiresAtMs === undefined ? results[many++]?.error : single[one++];
      if (error?.outcome === 'unknown') onRepeated?.(item);
      return error;
    });
  }

  #setWithExpiry(
    client: Client,
    { key, value, expiresAtMs = 0, isRelative }: StringEntry,
  ): Promise<MemDbError | undefined> {
    const { timeoutMs, nowMs } = this.#options;
    return client.set(key, value, { timeoutMs, ...lifetimeUntil(expiresAtMs, !isRelative, nowMs()) }).then(
      () => undefined,
      (error: MemDbError) => error,
    );
  }
}

/**
 * The same strings as serial writes. That is slower, but a write of unknown outcome cannot take effect much later, and a write can
 * depend on its key being absent.
 */
export class SerialStore extends PlainStore {
  override readonly batchItems: number = 256;
  override readonly batchesInFlight: number = 8;
  readonly #commands: KeyCommands;
  readonly #options: WriteOptions;

  constructor(commands: KeyCommands, options: WriteOptions) {
    super(options);
    this.#commands = commands;
    this.#options = options;
  }

  override write(items: readonly StringEntry[]): Promise<ItemOutcome[]> {
    const { keepsExisting, nowMs } = this.#options;
    return Promise.all(
      items.map((item) => {
        const [set] = replaceCommands(item, nowMs());
        return this.#commands.writeString(item.key, [keepsExisting ? [...set, 'nx'] : set]).then(
          ([reply]) => (reply === null ? 'kept' : undefined),
          (error: Error) => error,
        );
      }),
    );
  }
}

/** The strings and small collections of an atomic database. A batch is one operation. */
export class AtomicStore implements BatchStore<KeyEntry> {
  /** Few enough that a batch is no long command, even in a large database. */
  readonly batchItems: number = 512;
  readonly batchesInFlight: number = 8;
  readonly #commands: KeyCommands;
  readonly #options: WriteOptions;

  constructor(commands: KeyCommands, options: WriteOptions) {
    this.#commands = commands;
    this.#options = options;
  }

  async exist(items: readonly KeyEntry[]): Promise<boolean[]> {
    try {
      const replies = await this.#commands.attempt(
        undefined,
        items.map(({ key }): KeyCommand => ['exists', key]),
        false,
      );
      return replies.map((reply) => reply === 1);
    } catch (error) {
      if (!isTooLarge(error)) throw error;
      return items.length === 1 ? [false] : inHalves(items, (half) => this.exist(half));
    }
  }

  async write(items: readonly KeyEntry[]): Promise<ItemOutcome[]> {
    try {
      const outcomes = await this.#writeTogether(items);
      if (outcomes !== undefined) return outcomes;
      if (items.length === 1) return ['kept'];
    } catch (error) {
      if (!isItemError(error)) throw error;
      if (items.length === 1) return [await this.#writeAlone(items[0], error)];
    }
    return inHalves(items, (half) => this.write(half));
  }

  /** Undefined, and nothing is written, if one of the keys exists and must be kept. */
  async #writeTogether(items: readonly KeyEntry[], isIndivisible = false): Promise<ItemOutcome[] | undefined> {
    // The version of an absent key is 0.
    const guard = this.#options.keepsExisting ? [[UNCHANGED, ...items.flatMap(({ key }) => [key, 0])]] : [];
    const run = (commands: readonly Words[]): Promise<RespValue[]> =>
      this.#commands.attempt(undefined, [...guard, ...commands], true, isIndivisible);
    if (items.length > 1 && items.every(isLastingString)) {
      const words: Uint8Array[] = [];
      for (const { key, value } of items) words.push(key, value);
      const replies = await run([['mset', ...words]]);
      if (replies.length === 0) return undefined;
      if (errorOf(replies[0]) === undefined) return items.map(() => undefined);
    }
    const nowMs = this.#options.nowMs();
    const commands = items.map((item) => withKey(item.key, replaceCommands(item, nowMs)));
    const replies = await run(commands.flat());
    if (replies.length === 0) return undefined;
    let end = 0;
    return items.map((item, at) => {
      let error: string | undefined;
      for (let left = commands[at].length; left > 0; left--) {
        const failure = errorOf(replies[end++]);
        error ??= failure;
      }
      return error === undefined ? undefined : refusalOf(item, error);
    });
  }

  async #writeAlone(item: KeyEntry, failure: Error): Promise<ItemOutcome> {
    if (item.kind === 'key' && !isTooLarge(failure)) return refusalOf(item, failure.message);
    try {
      if (item.kind === 'key') return ((await this.#writeTogether([item], true)) ?? (['kept'] as const))[0];
      const staged = new StagedCollection(this.#commands, item, this.#options);
      const { keepsExisting } = this.#options;
      return (await staged.add(item, !keepsExisting)) ? undefined : 'kept';
    } catch (error) {
      if (!isItemError(error)) throw error;
      return refusalOf(item, error.message);
    }
  }
}

function isLastingString(item: KeyEntry): item is StringEntry {
  return item.kind === 'key' && item.expiresAtMs === undefined;
}

async function inHalves<Item, Result>(
  items: readonly Item[],
  work: (half: readonly Item[]) => Promise<readonly Result[]>,
): Promise<Result[]> {
  const middle = Math.ceil(items.length / 2);
  return [...(await work(items.slice(0, middle))), ...(await work(items.slice(middle)))];
}
