import { counterSeed, partitionOfHash } from '@memdb/protocol';
import { KEY_RECORD_HEAD_BYTES } from '../../collections/buckets/key-record.js';
import { databaseKeyPrefix } from '../../model/database-prefix.js';
import { liveBytesOf } from '../../model/eviction-policy.js';
import type { Placement } from '../../storage/index/placement.js';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import { bytesOfEntry, type KeyEntry } from '../entry.js';
import type { KeyAddress } from '../key-address.js';
import { KeyHasher } from '../key-hasher.js';

/** What a node needs beside the bytes of keys and values, as the metrics of live records and the index show it. */
const KEY_OVERHEAD_BYTES = 40;
/** This includes the proposer's index, and the journal (docs/reference/sizing.md). */
const ATOMIC_KEY_OVERHEAD_BYTES = 130;
const COLLECTION_OVERHEAD_BYTES = 120;
const COUNTER_OVERHEAD_BYTES = 160;
const COUNTER_ENTRY_OVERHEAD_BYTES = 72;
const SAMPLES_MAX = 2048;

/** The size of a string, or of a part of a collection. */
export interface EntrySize extends KeyAddress {
  /** 1 for a string or a first part, and otherwise 0. */
  readonly keys: number;
  /** The bytes of its name, and of its value or elements as they are stored. */
  readonly bytes: number;
  /** The estimate of what it takes on each replica. */
  readonly memoryBytes: number;
}

/** A first part that stands for a whole collection comes with the number of all its elements. */
export function sizeOf(entry: KeyEntry, elementCount?: number): EntrySize {
  const { key, database } = entry;
  const keys = entry.kind === 'key' || entry.number === 1 ? 1 : 0;
  let overhead = database === undefined ? KEY_OVERHEAD_BYTES : ATOMIC_KEY_OVERHEAD_BYTES;
  let bytes = bytesOfEntry(entry) - key.length;
  if (entry.kind === 'collection') {
    const [{ copies, overheadBytes }, { length }] = [TYPE_CODECS[entry.type], entry.elements];
    bytes = Math.round(
      (copies * bytes + overheadBytes * length) * (elementCount === undefined ? 1 : elementCount / Math.max(1, length)),
    );
    overhead += COLLECTION_OVERHEAD_BYTES;
  }
  bytes += keys * key.length;
  return { key, database, keys, bytes, memoryBytes: bytes + keys * overhead };
}

/** What one atomic database is to get, or the databases 0 to 15 together. */
export class DatabaseDemand {
  /** The memory that each partition needs, and the number of its stored keys. */
  readonly memoryBytes: Float64Array;
  readonly keys: Float64Array;
  /** What counts against the limit of an atomic database. */
  liveBytes = 0;
  /** An entry for every so many bytes, from which to tell how much of the data a cluster has already. */
  samples: EntrySize[] = [];
  #strideBytes = 32;
  #unsampledBytes = 0;

  constructor(partitions: number) {
    this.memoryBytes = new Float64Array(partitions);
    this.keys = new Float64Array(partitions);
  }

  sample(size: EntrySize, weight: number): void {
    let copy: EntrySize | undefined;
    for (this.#unsampledBytes += weight * size.memoryBytes; this.#unsampledBytes >= this.#strideBytes; ) {
      this.#unsampledBytes -= this.#strideBytes;
      copy ??= { ...size, key: new Uint8Array(size.key) };
      if (this.samples.push(copy) < SAMPLES_MAX) continue;
      this.samples = this.samples.filter((_, at) => at % 2 === 1);
      this.#strideBytes *= 2;
    }
  }
}

/** An estimate of the memory that a restore or an import needs in a cluster. */
export class Demand {
  /** By the number of an atomic database. The databases 0 to 15 share the number 0. */
  readonly databases: Map<number, DatabaseDemand> = new Map();
  /** The live bytes of each atomic database that is emptied first. */
  readonly replaced: Map<number, number> = new Map();
  readonly #hasher: KeyHasher = new KeyHasher();
  readonly #placement: Placement;

  constructor(placement: Placement) {
    this.#placement = placement;
  }

  /** The databases that get keys beside those that they have. */
  get extended(): number[] {
    return [...this.databases.keys()].filter((database) => !this.replaced.has(database));
  }

  add(entry: KeyEntry): void {
    this.addSize(sizeOf(entry), 1);
  }

  /** Adds an entry that stands for `weight` such entries. */
  addSize(size: EntrySize, weight: number): void {
    const { key, database, keys, bytes, memoryBytes } = size;
    const demand = this.#of(database ?? 0);
    const partition = this.#partitionOf(database === undefined ? key : databaseKeyPrefix(database));
    demand.memoryBytes[partition] += weight * memoryBytes;
    if (database === undefined) demand.keys[partition] += weight * keys;
    else demand.liveBytes += weight * liveBytesOf(bytes + keys * KEY_RECORD_HEAD_BYTES, keys);
    demand.sample(size, weight);
  }

  /** A counter has an entry for each expiry of its plain adds, and one register for all serial ones. */
  addCounter(name: Uint8Array, entries = 0, hasRegister = true): void {
    this.#of(0).memoryBytes[this.#partitionOf(name, counterSeed(this.#placement.hashSeed))] +=
      entries * (name.length + COUNTER_ENTRY_OVERHEAD_BYTES) + (hasRegister ? name.length + COUNTER_OVERHEAD_BYTES : 0);
  }

  /** Adds a whole atomic database, with the bytes that its root counts. */
  replace(database: number, { keys, bytes }: { readonly keys: number; readonly bytes: number }): void {
    const demand = this.#of(database);
    demand.memoryBytes[this.#partitionOf(databaseKeyPrefix(database))] =
      bytes + keys * (ATOMIC_KEY_OVERHEAD_BYTES - KEY_RECORD_HEAD_BYTES);
    demand.liveBytes = liveBytesOf(bytes, keys);
    this.replaced.set(database, demand.liveBytes);
  }

  #of(database: number): DatabaseDemand {
    let demand = this.databases.get(database);
    if (demand === undefined) {
      demand = new DatabaseDemand(this.#placement.partitions);
      this.databases.set(database, demand);
    }
    return demand;
  }

  #partitionOf(name: Uint8Array, seed: number = this.#placement.hashSeed): number {
    return partitionOfHash(this.#hasher.hash(name, seed), this.#placement.partitions);
  }
}
