import type { Space } from '@memdb/client';
import type { Pair } from './paired-calls.js';

/** The calls of MemDB's client that are measured. The usual clients of its peers take the same shape. */
export interface ClientLibrary {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  quorumGet(key: string): Promise<{ readonly value: ArrayLike<unknown> | null | undefined }>;
  cas(key: string, expected: string | undefined, value: string): Promise<boolean>;
  /** etcd's client is not measured with these. */
  readonly structures?: Structures;
  /** Only MemDB's client has typed values. */
  json?<Value>(): { update(key: string, change: (value?: Value) => Value): Promise<Value> };
  /** And spaces. */
  space?(name: string): Space;
  close?(): unknown;
}

/** What MemDB's client and Redis offer beyond values. */
export interface Structures {
  /** Adds to a counter, without options. */
  add(key: string): Promise<unknown>;
  readCounter(key: string): Promise<unknown>;
  /** Takes a place in a sliding window of a minute. Valkey only counts. */
  tryAdd(key: string): Promise<unknown>;
  /** Increments the number in a value. */
  increment(key: string): Promise<unknown>;
  setField(key: string, field: string, value: string): Promise<unknown>;
  /** Takes a lock that is free, and releases it. */
  lock(key: string): Promise<unknown>;
  /** Wins an election that has no other candidate, and resigns. Valkey takes a lock. */
  lead(key: string): Promise<unknown>;
  /** Makes this library's call of the two. */
  run(pair: Pair, key: string): Promise<unknown>;
  /** Reads two numbers, and moves one unit between them in a serializable transaction. */
  transfer(from: string, to: string): Promise<unknown>;
}
