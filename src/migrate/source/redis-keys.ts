import { EXPIRES_AT_MS_MAX, type RespValue, TTL_MS_MAX } from '@memdb/protocol';
import { readPayload } from '../../rdb/payload.js';
import type { ConsumerGroup } from '../../rdb/values.js';
import { RdbError } from '../../rdb/values.js';
import { type CollectionHead, type CollectionPart, isPartType, partsOf } from '../collection-part.js';
import { describeKey, type EntryOrRejection, type KeyEntry } from '../entry.js';
import type { KeyAddress } from '../key-address.js';
import { type CollectionReader, openCollection } from '../read-collection.js';
import { readStreamState } from '../read-groups.js';
import { errorOf, isUnavailable, textOf, type Words } from '../replies.js';
import { CollectionError, KeyChangedError, withKey } from '../target/key-commands.js';
import type { RedisConnection } from './redis-connection.js';

/** Bytes of values fetched at once, unless a single value is larger. */
const FETCH_BATCH_BYTES: number = 4 * 1024 * 1024;
/** How many collections are opened concurrently. */
const COLLECTIONS_IN_FLIGHT = 128;
/** Longest value that is fetched from Redis. No MemDB cluster accepts a longer one. */
const VALUE_BYTES_MAX: number = 64 * 1024 * 1024;
/** A list up to this size is read in one step, which blocks the server for some tenths of a second at most. */
const DUMPED_LIST_BYTES_MAX: number = 64 * 1024 * 1024;
const TYPE_CHANGED = 'its type changed while it was read; import again';

type Lifetime = Pick<KeyEntry, 'expiresAtMs' | 'isRelative'>;

export interface KeyReaderOptions {
  readonly nowMs: () => number;
  /** Where a key goes in MemDB. */
  readonly addressOf: (key: Uint8Array) => KeyAddress;
  /** Only the first part of each collection is read. */
  readonly isSample?: boolean;
  /** The clocks agree, so each expiry is read as it is, if the server can tell it. */
  readonly isAbsolute?: boolean;
}

/** Reads keys of the database that a connection has selected, with their expiry. */
export class RedisKeyReader {
  readonly #redis: RedisConnection;
  readonly #options: KeyReaderOptions;
  /** The commands that the server lacks. */
  readonly #unknown: Set<string> = new Set();

  constructor(redis: RedisConnection, options: KeyReaderOptions) {
    this.#redis = redis;
    this.#options = options;
  }

  /** Leaves out the keys that have gone. */
  async *read(keys: readonly Uint8Array[]): AsyncGenerator<EntryOrRejection, void, undefined> {
    const lengths = await this.#forEach('strlen', keys);
    const others = keys.filter((_, index) => typeof lengths[index] !== 'number');
    const groups: Uint8Array[][] = [[]];
    let groupBytes = 0;
    for (const [index, key] of keys.entries()) {
      const length = lengths[index];
      if (typeof length !== 'number') continue;
      if (length > VALUE_BYTES_MAX) {
        const reason = `its value of ${length} bytes is longer than any cluster takes (64 MiB)`;
        yield { place: describeKey(key), address: this.#options.addressOf(key), reason };
        continue;
      }
      if (groupBytes + length > FETCH_BATCH_BYTES) {
        groups.push([]);
        groupBytes = 0;
      }
      groups[groups.length - 1].push(key);
      groupBytes += length;
    }
    for (const group of groups) {
      const [values, lifetimes] = await Promise.all([this.#forEach('get', group), this.#lifetimesOf(group)]);
      for (const [index, key] of group.entries()) {
        const [value, lifetime] = [values[index], lifetimes[index]];
        // The key may have changed its type or been deleted meanwhile.
        if (value instanceof Uint8Array && lifetime !== undefined)
          yield {
            place: describeKey(key),
            entry: { kind: 'key', value, ...this.#options.addressOf(key), ...lifetime },
          };
        else if (errorOf(value) !== undefined) others.push(key);
      }
    }
    for (let at = 0; at < others.length; at += COLLECTIONS_IN_FLIGHT)
      yield* this.#readCollections(others.slice(at, at + COLLECTIONS_IN_FLIGHT));
  }

  /** The consumer groups of a stream; none if the key holds no stream. */
  async groupsOf(key: Uint8Array): Promise<readonly ConsumerGroup[]> {
    try {
      return (await readStreamState(this.#readerOf(key).read, this.#options.nowMs))?.groups ?? [];
    } catch (error) {
      if (error instanceof KeyChangedError) return [];
      throw error;
    }
  }

  async *#readCollections(keys: readonly Uint8Array[]): AsyncGenerator<EntryOrRejection, void, undefined> {
    const { addressOf, nowMs, isSample = false } = this.#options;
    const [types, lifetimes] = await Promise.all([this.#forEach('type', keys), this.#lifetimesOf(keys)]);
    const opening = keys.map(async (key, index) => {
      const [type, lifetime] = [textOf(types[index]), lifetimes[index]];
      if (type === 'none' || lifetime === undefined) return undefined;
      if (type === 'string') throw new KeyChangedError(TYPE_CHANGED);
      if (!isPartType(type)) return type;
      const head = { ...addressOf(key), type, ...lifetime };
      const opened = await openCollection(head, this.#readerOf(key), nowMs);
      const dumped = type === 'list' && !opened?.isWhole && !isSample ? await this.#dumpList(key, head) : undefined;
      return dumped ?? opened?.parts;
    });
    await Promise.allSettled(opening);
    for (const [index, key] of keys.entries()) {
      const [place, address] = [describeKey(key), addressOf(key)];
      try {
        const parts = await opening[index];
        if (typeof parts === 'string') yield { place, address, otherType: parts };
        else {
          for await (const entry of parts ?? []) {
            yield { place, entry };
            if (isSample) break;
          }
        }
      } catch (error) {
        if (!(error instanceof CollectionError)) throw error;
        yield { place, address, reason: error.message, ...(error instanceof KeyChangedError && { hasChanged: true }) };
      }
    }
  }

  /** The ranges of a busy list shift between two reads. Undefined if the server cannot or should not send it whole. */
  async #dumpList(key: Uint8Array, head: CollectionHead): Promise<Iterable<CollectionPart> | undefined> {
    const bytes = await this.#redis.attempt(['memory', 'usage', key]);
    if (typeof bytes !== 'number' || bytes > DUMPED_LIST_BYTES_MAX) return undefined;
    const payload = await this.#redis.attempt(['dump', key]);
    if (!(payload instanceof Uint8Array)) return payload === null ? [] : undefined;
    try {
      const value = readPayload(payload);
      return value.type === 'list' ? partsOf(head, value.elements) : undefined;
    } catch (error) {
      if (error instanceof RdbError) return undefined;
      throw error;
    }
  }

  #readerOf(key: Uint8Array): CollectionReader {
    return {
      has: (name) => !this.#unknown.has(name),
      read: async (commands) => {
        const replies = await this.#redis.pipeline(withKey(key, commands));
        return replies.map((reply, at) => {
          const error = errorOf(reply) ?? '';
          if (error.startsWith('WRONGTYPE')) throw new KeyChangedError(TYPE_CHANGED);
          if (/^(NOGROUP|ERR no such key)/.test(error)) return null;
          if (!error.startsWith('ERR unknown command')) return this.#redis.orThrow(reply);
          this.#unknown.add(commands[at][0].split(' ')[0]);
          return null;
        });
      },
    };
  }

  /**
   * The expiry of each key; undefined for a key that has gone. A time to live does not depend on the server's clock.
   * A distant expiry is read as it is, from Redis 7 on.
   */
  async #lifetimesOf(keys: readonly Uint8Array[]): Promise<(Lifetime | undefined)[]> {
    const times = (await this.#forEach('pttl', keys)).map(Number);
    // The clock is read once, because the reader of the entries may pause between them.
    const readAtMs = this.#options.nowMs();
    const far = keys.filter((_, index) => times[index] > (this.#options.isAbsolute ? -1 : TTL_MS_MAX));
    const replies = await this.#redis.pipeline(far.map((key) => ['pexpiretime', key]));
    const expiries = new Map(
      far.map((key, at) => [key, isUnavailable(errorOf(replies[at])) ? 0 : Number(this.#redis.orThrow(replies[at]))]),
    );
    return times.map((leftMs, index) => {
      if (leftMs < 0) return leftMs === -2 ? undefined : { expiresAtMs: undefined };
      const expiresAtMs = Math.min(expiries.get(keys[index]) ?? 0, EXPIRES_AT_MS_MAX);
      return expiresAtMs > 0
        ? { expiresAtMs }
        : { expiresAtMs: Math.min(readAtMs + leftMs, EXPIRES_AT_MS_MAX), isRelative: true };
    });
  }

  /** Runs a command on each key. A wrong-type error is that key's reply; any other error is thrown. */
  async #forEach(command: string, keys: readonly Uint8Array[]): Promise<RespValue[]> {
    const replies = await this.#redis.pipeline(keys.map((key): Words => [command, key]));
    for (const reply of replies) if (errorOf(reply)?.startsWith('WRONGTYPE') === false) this.#redis.orThrow(reply);
    return replies;
  }
}
