import { BodyWriter, keyHash, MemDbError, viewOf } from '@memdb/protocol';
import { checkedOptions, prefixOf } from '../calls/arguments.js';
import type { FetchPage } from '../calls/scan.js';
import { Scan } from '../calls/scan.js';
import type { EntriesOptions } from '../options.js';
import { badArgument } from '../request/failures.js';
import type { ManyResult } from '../request/many-result.js';
import { textOf } from '../request/text.js';
import { runCall, type Store, withCall } from '../request/tracing.js';
import type { KeyCalls } from './key-calls.js';
import { cursorNumberOf } from './ranges/range-cursor.js';

/** A key and its value, as text. */
export interface KeyEntry {
  readonly key: string;
  readonly value: string;
}

/** A listed key, and the place of the listing after it. */
interface Named {
  readonly name: Uint8Array;
  readonly place: () => Uint8Array;
  /** Set if the listing has read the key too. A collection has no bytes. */
  readonly content?: { readonly bytes: Uint8Array | undefined } | undefined;
}

/** A key that exists. A collection has no value. */
type Found = Named & { readonly value: string | undefined };

/** Fetches the keys from a place on, which is empty at the start. Throws ProtocolError for a malformed one. */
export type ListNames = FetchPage<Named, Uint8Array>;

export interface NameListing {
  readonly list: ListNames;
  /** Frees what a node keeps for the next page. */
  readonly close?: () => void;
}

/** The keys whose values are not read yet, and the place of the page after theirs. */
type Unread = Awaited<ReturnType<ListNames>>;

/** The values of one request. The first asks for few, since they may be long. */
const [KEYS_PER_READ_FIRST, KEYS_PER_READ_MAX, BYTES_PER_READ] = [16, 512, 2 * 1024 * 1024];
const CHECK_BYTES = 4;

/** An async iterator over keys with their values, returned by `entries`. After an error, `next()` continues where it stopped. */
export class EntryScan implements AsyncIterableIterator<KeyEntry, undefined> {
  readonly #scan: Scan<Found, Unread>;
  /** Ties a cursor to its database and prefix. */
  readonly #seed: number;
  readonly #skipsCollections: boolean;
  readonly #close: (() => void) | undefined;
  #place: (() => Uint8Array) | undefined;
  #keysPerRead = KEYS_PER_READ_FIRST;

  /** Throws MemDbError for a cursor of another listing. */
  constructor(
    database: Pick<KeyCalls, 'getMany'> & { readonly store: Store },
    { list, close }: NameListing,
    options: EntriesOptions,
  ) {
    const { prefix: _, snapshot: __, cursor, skipCollections = false, ...ofReads } = checkedOptions(options);
    if (typeof skipCollections !== 'boolean') throw badArgument('skipCollections is true or false.');
    this.#skipsCollections = skipCollections;
    this.#seed = checkOf(prefixOf(options), cursorNumberOf(database.store));
    const start = this.#placeOf(cursor ?? '');
    this.#place = () => start;
    const first: Unread = { items: [], next: start };
    this.#close = close;
    this.#scan = new Scan(first, (unread) =>
      runCall('entries', options.prefix, database.store, async () => {
        const { items, next } = unread.items.length === 0 && unread.next ? await list(unread.next) : unread;
        if (items[0]?.content !== undefined) return { items: this.#asListed(items), next: next && { items: [], next } };
        const [part, rest] = [items.slice(0, this.#keysPerRead), items.slice(this.#keysPerRead)];
        const results = await database.getMany(
          part.map(({ name }) => name),
          ofReads,
        );
        return {
          items: this.#withValues(part, results),
          next: rest.length === 0 && next === undefined ? undefined : { items: rest, next },
        };
      }),
    );
  }

  /** Pass it as the option `cursor` to go on after the last entry, also in another process. Undefined once all are listed. */
  get cursor(): string | undefined {
    const place = this.#place?.();
    return place && Buffer.from(new BodyWriter().u32(checkOf(place, this.#seed)).finish(place)).toString('base64url');
  }

  async next(): Promise<IteratorResult<KeyEntry, undefined>> {
    const step = await this.#scan.next();
    this.#place = step.value?.place;
    if (step.done) return step;
    const [key, { value }] = [textOf(step.value.name), step.value];
    if (value === undefined) throw withCall(collectionError(key), 'entries', key);
    return { done: false, value: { key, value } };
  }

  /** Ends the listing. Its `cursor` stays. */
  [Symbol.asyncDispose](): Promise<void> {
    this.#close?.();
    return this.#scan[Symbol.asyncDispose]();
  }

  /** Called by a `for await` that is left early. It frees the moment of a space. `cursor` stays valid. */
  async return(): Promise<IteratorResult<KeyEntry, undefined>> {
    this.#close?.();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #asListed(items: readonly Named[]): Found[] {
    const found = items.map((item) => ({ ...item, value: item.content?.bytes && textOf(item.content.bytes) }));
    return this.#skipsCollections ? found.filter(({ value }) => value !== undefined) : found;
  }

  /** Leaves out keys that were deleted meanwhile. */
  #withValues(part: readonly Named[], results: readonly ManyResult<string | undefined>[]): Found[] {
    const failure = results.find(({ error }) => error !== undefined && error.code !== 'wrong-type')?.error;
    const bytes = results.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
    this.#keysPerRead =
      failure || bytes > BYTES_PER_READ
        ? Math.ceil(part.length / 2)
        : Math.min(KEYS_PER_READ_MAX, this.#keysPerRead + part.length);
    if (failure !== undefined) throw failure;
    return results.flatMap(({ value, error }, at) =>
      value !== undefined || (error !== undefined && !this.#skipsCollections) ? { ...(part[at] as Named), value } : [],
    );
  }

  #placeOf(cursor: string): Uint8Array {
    const bytes = Buffer.from(String(cursor), 'base64url');
    const place = bytes.subarray(CHECK_BYTES);
    if (cursor === '' || (bytes.length >= CHECK_BYTES && bytes.readUInt32LE() === checkOf(place, this.#seed)))
      return place;
    throw badArgument('cursor is the whole cursor of an earlier listing, with the same prefix and database.');
  }
}

function collectionError(key: string): MemDbError {
  const message = `The key ${JSON.stringify(key)} holds a collection, which has no value. Pass skipCollections: true, or use range, which names collections.`;
  return new MemDbError('wrong-type', message);
}

function checkOf(bytes: Uint8Array, seed: number): number {
  return keyHash(bytes, viewOf(bytes), 0, bytes.length, seed) >>> 0;
}
