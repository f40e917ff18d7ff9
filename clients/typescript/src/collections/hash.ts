import type { RespValue } from '@memdb/protocol';
import { checkedPairs } from '../calls/arguments.js';
import type { OperationOptions, Value } from '../options.js';
import { Collection, type CollectionScan } from './collection.js';
import { arrayOf, optional, pairsOf, readBigInt, readBoolean, readBytes } from './replies.js';
import { amountWord, type Values, valueWords } from './words.js';

/** A map from fields to values, stored under one key; get one with `db.hash(key)`. */
export class Hash<Element = string> extends Collection<Element> {
  protected readonly sizeCommand: string = 'hlen';

  /** The same hash, returning fields and values as bytes. */
  asBytes(): Hash<Uint8Array> {
    return new Hash(this.commands, readBytes);
  }

  /** Returns the value of a field; undefined if it is absent. */
  get(field: Value, options?: OperationOptions): Promise<Element | undefined> {
    return this.commands.query(['hget', field], optional(this.readElement), options);
  }

  /** Returns the values of some fields, in their order; undefined for an absent one. */
  async getMany(fields: Iterable<Value>, options?: OperationOptions): Promise<(Element | undefined)[]> {
    const words = valueWords(fields);
    if (words.length === 0) return [];
    return this.commands.query(['hmget', ...words], arrayOf(optional(this.readElement)), options);
  }

  /** Returns all fields and values in one reply. Use `scan` for a large hash. */
  async getAll(options?: OperationOptions): Promise<Map<Element, Element>> {
    return new Map(await this.commands.query(['hgetall'], pairsOf(this.#readEntry), options));
  }

  /** Returns whether the hash has this field. */
  contains(field: Value, options?: OperationOptions): Promise<boolean> {
    return this.commands.query(['hexists', field], readBoolean, options);
  }

  /** Stores a value, and returns whether the field is new. */
  set(field: Value, value: Value, options?: OperationOptions): Promise<boolean> {
    return this.commands.execute(['hset', field, value], readBoolean, options);
  }

  /** Stores several values in one step, and returns how many fields are new. Takes pairs or a `Map`. */
  async setMany(entries: Iterable<readonly [Value, Value]>, options?: OperationOptions): Promise<number> {
    return this.executeUnlessEmpty(['hset', ...checkedPairs(entries).flatMap((pair) => [pair[0], pair[1]])], options);
  }

  /** Stores a value unless the field exists, and returns whether it did. */
  setIfAbsent(field: Value, value: Value, options?: OperationOptions): Promise<boolean> {
    return this.commands.execute(['hsetnx', field, value], readBoolean, options);
  }

  /** Adds to a field that holds a 64-bit integer, and returns the sum. An absent field counts as 0. */
  async increment(field: Value, amount: bigint, options?: OperationOptions): Promise<bigint> {
    return this.commands.execute(['hincrby', field, amountWord(amount)], readBigInt, options);
  }

  /** Deletes one field or several, and returns how many existed. */
  async delete(fields: Values, options?: OperationOptions): Promise<number> {
    return this.executeUnlessEmpty(['hdel', ...valueWords(fields)], options);
  }

  /**
   * Iterates over fields and values, in no particular order. A field that exists throughout is returned exactly once.
   *
   * @example for await (const [field, value] of db.hash('prices').scan()) …
   */
  scan(options?: OperationOptions): CollectionScan<[field: Element, value: Element]> {
    return this.scanMembers('hscan', pairsOf(this.#readEntry), options);
  }

  readonly #readEntry = (field: RespValue, value: RespValue): [Element, Element] => [
    this.readElement(field),
    this.readElement(value),
  ];
}
