/** What an RDB file holds, as plain values. Each `string` has one character for each byte. */

import type { ElementsTypeName } from '@memdb/protocol';

export type ElementsType = ElementsTypeName;

/**
 * An element of a set or list; a member of a sorted set and its score; the id of a stream's entry, and its fields and
 * values; or a field of a hash, its value and, if it has one, its expiry in Unix milliseconds.
 */
export type Element = readonly string[];

/** An entry that a consumer has read and not acknowledged. */
export interface PendingEntry {
  readonly id: string;
  /** Undefined for an entry that was given back to the group, with Redis's `XNACK`. */
  readonly consumer: string | undefined;
  readonly deliveredAtMs: number;
  readonly deliveries: number;
}

export interface ConsumerGroup {
  readonly name: string;
  /** The id of the last entry that was delivered. */
  readonly lastId: string;
  /** Undefined if the server does not know it. */
  readonly entriesRead: number | undefined;
  readonly consumers: readonly string[];
  /** In the order of their ids. */
  readonly pending: readonly PendingEntry[];
}

/** What a stream has beside its entries. */
export interface StreamState {
  /** The highest id that it has ever had. */
  readonly lastId: string;
  readonly entriesAdded?: number | undefined;
  readonly maxDeletedId?: string | undefined;
  readonly groups?: readonly ConsumerGroup[] | undefined;
}

export interface StringValue {
  readonly type: 'string';
  readonly value: Uint8Array;
}

/** A collection, or some of its elements. */
export interface ElementsValue {
  readonly type: ElementsType;
  readonly elements: readonly Element[];
  /** Further elements follow. */
  readonly hasMore?: boolean;
  /** Comes with the last elements of a stream. */
  readonly stream?: StreamState | undefined;
}

/** A value of a type that MemDB lacks, such as that of a module. */
export interface OtherValue {
  readonly type: 'other';
  /** As `TYPE` calls it. */
  readonly name: string;
}

export type RdbValue = StringValue | ElementsValue | OtherValue;

export interface RdbKey {
  readonly database: number;
  readonly key: Uint8Array;
  readonly expiresAtMs: number | undefined;
}

/** A key with its value, or the code of a library of functions. A large collection comes as consecutive items. */
export type RdbItem =
  | { readonly kind: 'key'; readonly head: RdbKey; readonly value: RdbValue }
  | { readonly kind: 'library'; readonly code: string };

/** Says why bytes are no RDB that can be read. The message goes on from "the file …". */
export class RdbError extends Error {}

export function damaged(problem: string): never {
  throw new RdbError(`is damaged: ${problem}`);
}

/** An id of a stream as one number of 128 bits. */
export function idNumber(id: string): bigint {
  const [ms, sequence = '0'] = id.split('-');
  return (BigInt(ms) << 64n) + BigInt(sequence);
}

export function idText(ms: bigint, sequence: bigint): string {
  return `${BigInt.asUintN(64, ms)}-${BigInt.asUintN(64, sequence)}`;
}
