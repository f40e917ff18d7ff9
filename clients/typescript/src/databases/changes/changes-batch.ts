import { Buffer } from 'node:buffer';
import type { CollectionTypeName, WatchedVersion } from '@memdb/protocol';
import { jsonField } from '../../calls/watch-event.js';
import type { Key } from '../../options.js';
import { bytesOf, textOf } from '../../request/text.js';
import type { Bounds, ChangesPage } from './changes-reader.js';

/** What `space.changes` yields. To keep a copy, delete its keys in each `cleared` range, and then store the `puts`. */
export interface ChangesBatch {
  readonly cleared: readonly ClearedRange[];
  /** In the order of their keys. */
  readonly puts: readonly ChangedKey[];
  /** Pass it as `since` to go on after this batch. It never expires. */
  readonly token: string;
  /** Whether the copy then is a state that the space had. */
  readonly isWhole: boolean;
  /** When the whole space expires; undefined if it never does. */
  readonly expiresAt: Date | undefined;
}

/** A key that was written, as it is now. */
export interface ChangedKey {
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** Undefined for a collection, and with the option `values: false`. */
  readonly value: string | undefined;
  readonly bytes: Uint8Array | undefined;
  readonly collection: CollectionTypeName | undefined;
  /** The counter of the key's stamp. */
  readonly version: number;
  /** The key's own expiry. */
  readonly expiresAt: Date | undefined;
}

/** The keys with the prefix that lie strictly between two others, in the order of their bytes. */
export class ClearedRange {
  /** Undefined if the range begins with the prefix. */
  readonly after: string | undefined;
  /** Undefined if the range ends with the prefix. */
  readonly before: string | undefined;
  readonly #prefix: Uint8Array;
  readonly #bounds: Bounds;

  constructor(prefix: Uint8Array, bounds: Bounds) {
    [this.after, this.before] = bounds.map((name) => name && textOf(name));
    this.#prefix = prefix;
    this.#bounds = bounds;
  }

  get afterBytes(): Uint8Array | undefined {
    return this.#bounds[0];
  }

  get beforeBytes(): Uint8Array | undefined {
    return this.#bounds[1];
  }

  /** Whether a key lies in the range. JavaScript's `<` orders some characters otherwise. */
  has(key: Key): boolean {
    const [name, [after, before]] = [bytesOf(key), this.#bounds];
    return (
      Buffer.compare(name.subarray(0, this.#prefix.length), this.#prefix) === 0 &&
      (after === undefined || Buffer.compare(name, after) > 0) &&
      (before === undefined || Buffer.compare(name, before) < 0)
    );
  }
}

export function batchOf(prefix: Uint8Array, { cleared, puts, token, isWhole, expiresAtMs }: ChangesPage): ChangesBatch {
  return {
    cleared: cleared.map((bounds) => new ClearedRange(prefix, bounds)),
    puts: puts.map(changedKeyOf),
    token,
    isWhole,
    expiresAt: dateOf(expiresAtMs),
  };
}

function changedKeyOf({ key, value, collection, stamp, expiresAtMs }: WatchedVersion): ChangedKey {
  return {
    key: textOf(key),
    keyBytes: key,
    value: value && textOf(value),
    bytes: value,
    collection,
    version: stamp.counter,
    expiresAt: dateOf(expiresAtMs),
  };
}

function dateOf(ms: number): Date | undefined {
  return ms === 0 ? undefined : new Date(ms);
}

type JsonPart = string | number | boolean | null | Record<string, string | number | null>[];

/** Converts a batch to the JSON of `memdb watch --space` and `/v1/changes`. Binary data is put in base64 fields. */
export function jsonOfChanges({ cleared, puts, token, isWhole, expiresAt }: ChangesBatch): Record<string, JsonPart> {
  const bound = (name: string, bytes: Uint8Array | undefined) =>
    bytes ? jsonField(name, textOf(bytes), bytes) : { [name]: null };
  return {
    cleared: cleared.map(({ afterBytes, beforeBytes }) => ({
      ...bound('after', afterBytes),
      ...bound('before', beforeBytes),
    })),
    puts: puts.map(({ key, keyBytes, value, bytes, collection, version, expiresAt: ownExpiry }) => ({
      ...jsonField('key', key, keyBytes),
      ...(bytes && jsonField('value', value as string, bytes)),
      ...(collection && { collection }),
      version,
      expiresAt: ownExpiry?.toISOString() ?? null,
    })),
    token,
    isWhole,
    expiresAt: expiresAt?.toISOString() ?? null,
  };
}
