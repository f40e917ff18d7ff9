import { counterSeed, partitionOfHash } from '@memdb/protocol';
import { KEY_RECORD_HEAD_BYTES } from '../../collections/buckets/key-record.js';
import { databaseKeyPrefix } from '../../model/database-prefix.js';
import { liveBytesOf } from '../../model/eviction-policy.js';
import type { Placement } from '../../storage/index/placement.js';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import { bytesOfEntry, type StoreEntry, type WholeCounter } from '../entry.js';
import { idOf, type KeyAddress } from '../key-address.js';
import { KeyHasher } from '../key-hasher.js';
import { bytesOfExtra } from '../space-extras.js';

/** What a node needs beside the bytes of keys and values, as the metrics of live records and the index show it. */
const KEY_OVERHEAD_BYTES = 40;
/** This includes the proposer's index, and the journal (docs/reference/memory.md#sizing). */
const ATOMIC_KEY_OVERHEAD_BYTES = 130;
const COLLECTION_OVERHEAD_BYTES = 120;
/** What a collection of a main store counts against its application's limit, beside what a string does. */
const COUNTED_COLLECTION_BYTES = 76;
/** What a space takes for each key, beside its name and value. */
const INNER_KEY_OVERHEAD_BYTES = 12;
/** What a job or a receipt takes beside its text. */
const EXTRA_OVERHEAD_BYTES = { job: 48, receipt: 8 } as const;
const REGISTER_OVERHEAD_BYTES = 108;
const REGISTER_PART_BYTES = 16;
const SAMPLES_MAX = 2048;

/** The size of a string, of a part of a collection or space, or of a counter. */
export interface EntrySize extends KeyAddress {
  /** A `large` collection has several parts, and is built beside the key that it replaces. */
  readonly kind: 'key' | 'large' | 'counter';
  readonly isSpace?: boolean;
  /** 1 for a string or a first part, and otherwise 0. */
  readonly keys: number;
  /** What it counts against the limit of its database or application. */
  readonly liveBytes: number;
  /** The estimate of what it takes on each replica. */
  readonly memoryBytes: number;
}

/** A first part that stands for a whole collection comes with the number of all its elements. */
export function sizeOf(entry: StoreEntry, elementCount?: number): EntrySize {
  const { key, database } = entry;
  const keys = entry.kind === 'key' || entry.number === 1 ? 1 : 0;
  const isAtomic = database !== undefined;
  const liveOfKey = keys * (key.length + (isAtomic ? liveBytesOf(KEY_RECORD_HEAD_BYTES, 1) : KEY_OVERHEAD_BYTES));
  const memoryOfKey = keys * (key.length + (isAtomic ? ATOMIC_KEY_OVERHEAD_BYTES : KEY_OVERHEAD_BYTES));
  if (entry.kind === 'key') {
    const bytes = entry.value.length;
    return { kind: 'key', key, database, keys, liveBytes: liveOfKey + bytes, memoryBytes: memoryOfKey + bytes };
  }
  const scale =
    elementCount === undefined || entry.kind === 'space' ? 1 : elementCount / Math.max(1, entry.elements.length);
  const { counted, stored } = contentSizeOf(entry);
  return {
    kind: entry.hasMore || entry.number > 1 || scale > 1 ? 'large' : 'key',
    ...{ key, database, keys, isSpace: entry.kind === 'space' },
    liveBytes: liveOfKey + (isAtomic ? 0 : keys * COUNTED_COLLECTION_BYTES) + Math.round(scale * counted),
    memoryBytes: memoryOfKey + keys * COLLECTION_OVERHEAD_BYTES + Math.round(scale * stored),
  };
}

/** What the content of a key counts against a limit, and what it takes on a replica. */
function contentSizeOf(entry: StoreEntry): { counted: number; stored: number } {
  if (entry.kind === 'key') return { counted: entry.value.length, stored: entry.value.length };
  if (entry.kind === 'collection') {
    const [{ copies, overheadBytes, countedBytes }, { key, elements }] = [TYPE_CODECS[entry.type], entry];
    return {
      counted: elements.reduce((sum, element) => sum + countedBytes(element), 0),
      stored: copies * (bytesOfEntry(entry) - key.length) + overheadBytes * elements.length,
    };
  }
  const size = { counted: 0, stored: 0 };
  for (const inner of entry.entries) {
    const { counted, stored } = contentSizeOf(inner);
    // An expiry has the name once more.
    const ofKey = (inner.expiresAtMs === undefined ? 1 : 2) * (inner.key.length + INNER_KEY_OVERHEAD_BYTES);
    size.counted += ofKey + counted;
    size.stored += ofKey + stored;
  }
  for (const extra of entry.extras) {
    const bytes = extra.kind === 'index' ? extra.bytes : bytesOfExtra(extra) + EXTRA_OVERHEAD_BYTES[extra.kind];
    size.counted += bytes - (extra.kind === 'job' ? extra.queue.length + extra.error.length : 0);
    size.stored += bytes;
  }
  return size;
}

/** A large collection or space, as far as a demand has its parts. */
export interface LargeCollection extends KeyAddress {
  /** Whether the demand has its first part, so that this run has not begun to build it. */
  readonly isUnbegun: boolean;
  readonly isSpace: boolean;
  liveBytes: number;
}

/** What one atomic database is to get, or the databases 0 to 15 together, or the main store of an application. */
export class StoreDemand {
  /** The databases 0 to 15 share the number 0. */
  readonly database: number;
  /** Set for a main store. */
  readonly application: string | undefined;
  /** The memory that each partition needs, and the number of its stored keys. */
  readonly memoryBytes: Float64Array;
  readonly keys: Float64Array;
  /** What counts against the limit of an atomic database, or of an application. */
  liveBytes = 0;
  /** By `idOf`. */
  readonly large: Map<string, LargeCollection> = new Map();
  /** Another entry for every so many bytes, from which to tell how much of the data a cluster has already. */
  samples: EntrySize[] = [];
  #strideBytes = 32;
  #unsampledBytes = 0;

  constructor(database: number, application: string | undefined, partitions: number) {
    this.database = database;
    this.application = application;
    this.memoryBytes = new Float64Array(partitions);
    this.keys = new Float64Array(partitions);
  }

  add(size: EntrySize, partition: number, weight: number): void {
    this.memoryBytes[partition] += weight * size.memoryBytes;
    if (this.database === 0) this.keys[partition] += weight * size.keys;
    this.liveBytes += weight * size.liveBytes;
    // A large collection is looked at by itself, unless it also stands for others.
    this.#sample(size, size.kind === 'large' ? weight - 1 : weight);
    if (size.kind !== 'large') return;
    const { key, database, keys, liveBytes, isSpace = false } = size;
    const id = idOf(size);
    const large = this.large.get(id) ?? {
      key: new Uint8Array(key),
      database,
      isUnbegun: keys === 1,
      isSpace,
      liveBytes: 0,
    };
    large.liveBytes += liveBytes;
    this.large.set(id, large);
  }

  #sample(size: EntrySize, weight: number): void {
    let copy: EntrySize | undefined;
    for (this.#unsampledBytes += weight * size.liveBytes; this.#unsampledBytes >= this.#strideBytes;) {
      this.#unsampledBytes -= this.#strideBytes;
      copy ??= { ...size, key: new Uint8Array(size.key) };
      if (this.samples.push(copy) < SAMPLES_MAX) continue;
      this.samples = this.samples.filter((_, at) => at % 2 === 1);
      this.#strideBytes *= 2;
    }
  }
}

/** Tells which application's main store has a name of database 0. */
export interface MainStores {
  readonly ownerOf: (name: Uint8Array) => string | undefined;
  /** The length of the prefix that the client puts before each name. */
  readonly prefixBytes: number;
}

/** An estimate of the memory that a restore or an import needs in a cluster. */
export class Demand {
  /** The live bytes of each atomic database that is emptied first. */
  readonly replaced: Map<number, number> = new Map();
  /** By the number of a database, or by the name of the application that has the main store. */
  readonly #stores: Map<number | string, StoreDemand> = new Map();
  readonly #hasher: KeyHasher = new KeyHasher();
  readonly #placement: Placement;
  readonly #mainStores: MainStores;
  /** The last counter with a register. A file has the further sums of a counter in the next lines. */
  #registerName: Uint8Array | undefined;

  constructor(placement: Placement, mainStores: MainStores) {
    this.#placement = placement;
    this.#mainStores = mainStores;
  }

  get stores(): StoreDemand[] {
    return [...this.#stores.values()];
  }

  /** The databases that get keys beside those that they have. */
  get extended(): number[] {
    return this.stores.map(({ database }) => database).filter((database) => !this.replaced.has(database));
  }

  add(entry: StoreEntry): void {
    this.addSize(sizeOf(entry), 1);
  }

  /** Adds an entry that stands for `weight` such entries. */
  addSize(size: EntrySize, weight: number): void {
    const { key, database } = size;
    const partition = this.#partitionOf(database === undefined ? key : databaseKeyPrefix(database));
    const store = this.#of(database ?? 0, key);
    store.add(size, partition, weight);
    if (database === undefined) store.liveBytes += weight * size.keys * this.#mainStores.prefixBytes;
  }

  /** A counter has one register, with a part for each expiry. */
  addCounter({ name, sums }: WholeCounter): void {
    const nameBytes = name.length + this.#mainStores.prefixBytes;
    const isFollowing = this.#registerName !== undefined && Buffer.compare(this.#registerName, name) === 0;
    let [bytes, hasRegister] = [0, isFollowing];
    for (const [expiresAtMs, value] of sums) {
      if (value === 0n) continue;
      bytes += (hasRegister ? 0 : nameBytes + REGISTER_OVERHEAD_BYTES) + (expiresAtMs === 0 ? 0 : REGISTER_PART_BYTES);
      hasRegister = true;
    }
    if (hasRegister) this.#registerName = name;
    const size = { kind: 'counter', key: name, keys: 0, liveBytes: bytes, memoryBytes: bytes } as const;
    this.#of(0, name).add(size, this.#partitionOf(name, counterSeed(this.#placement.hashSeed)), 1);
  }

  /** Adds a whole atomic database, with the bytes that its root counts. */
  replace(database: number, { keys, bytes }: { readonly keys: number; readonly bytes: number }): void {
    const root = databaseKeyPrefix(database);
    const store = this.#of(database, root);
    store.memoryBytes[this.#partitionOf(root)] = bytes + keys * (ATOMIC_KEY_OVERHEAD_BYTES - KEY_RECORD_HEAD_BYTES);
    store.liveBytes = liveBytesOf(bytes, keys);
    this.replaced.set(database, store.liveBytes);
  }

  #of(database: number, name: Uint8Array): StoreDemand {
    const application = database === 0 ? this.#mainStores.ownerOf(name) : undefined;
    let store = this.#stores.get(application ?? database);
    if (store === undefined) {
      store = new StoreDemand(database, application, this.#placement.partitions);
      this.#stores.set(application ?? database, store);
    }
    return store;
  }

  #partitionOf(name: Uint8Array, seed: number = this.#placement.hashSeed): number {
    return partitionOfHash(this.#hasher.hash(name, seed), this.#placement.partitions);
  }
}
