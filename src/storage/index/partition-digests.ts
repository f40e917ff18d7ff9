import { isEntryKind, RecordKind } from '../../model/record.js';
import { deletedOrExpiredAtMs, NEVER_EXPIRES } from '../../model/serial-record.js';

/**
 * Number of hash buckets per partition, each with its own digest. That takes 128 KiB for 256 partitions, and gives 60
 * keys per bucket at a million keys.
 */
export const ANTI_ENTROPY_BUCKETS = 64;
/** Length of a partition's table: two 32-bit words per bucket. */
export const ANTI_ENTROPY_TABLE_WORDS: number = ANTI_ENTROPY_BUCKETS * 2;

const LAMPORT_COUNTER_HIGH_WORD_MASK: number = 2 ** 21 - 1;

/**
 * Digests of a node's data. Each partition and hash bucket has 64 bits: the XOR of a mix of (key hash, stamp, kind)
 * over all newest versions (docs/design/replication.md#anti-entropy). Replicas with equal tables hold the same
 * versions. Adding and removing a version are the same operation, in any order. Flags, such as expiry, are not
 * included.
 *
 * Hot path: `xorVersionIntoDigest` runs once for each version admitted and once for each it replaces, about 10 ns with
 * its memory.
 */
export class PartitionDigests {
  /** All digests in one flat array: two 32-bit words for each hash bucket of each partition. */
  words: Int32Array = new Int32Array(0);
  /** By partition: the number of deleted and expiring keys, which may eventually be purged. */
  purgeableKeys: Int32Array = new Int32Array(0);
  /**
   * For each partition, a lower bound on the earliest expiry of any key, in Unix milliseconds; a deleted key counts as
   * 0. Recomputed when a purge scans the partition.
   */
  firstGoneMs: Float64Array = new Float64Array(0);
  /** Number of serial (Paxos-managed) keys in each partition. */
  serial: Int32Array = new Int32Array(0);
  /** Number of counter entries (one node's share of a counter) in each partition. */
  entries: Int32Array = new Int32Array(0);
  registers: Int32Array = new Int32Array(0);
  /**
   * For each partition, 1 if the index may still hold a version at or below the purge watermark, such as one that
   * arrived after the purge.
   */
  hasLateArrival: Uint8Array = new Uint8Array(0);

  reset(partitions: number): void {
    this.words = new Int32Array(partitions * ANTI_ENTROPY_TABLE_WORDS);
    this.purgeableKeys = new Int32Array(partitions);
    this.firstGoneMs = new Float64Array(partitions).fill(Number.POSITIVE_INFINITY);
    this.serial = new Int32Array(partitions);
    this.entries = new Int32Array(partitions);
    this.registers = new Int32Array(partitions);
    this.hasLateArrival = new Uint8Array(partitions);
  }

  /** Adds the version with its header at `view[offset]`, which became the newest of its key. */
  add(partition: number, hash: number, kind: number, view: DataView, offset: number): void {
    this.#addOrRemoveVersion(partition, hash, kind, view, offset, 1);
  }

  /** Removes a version that is no longer the newest of its key. */
  remove(partition: number, hash: number, kind: number, view: DataView, offset: number): void {
    this.#addOrRemoveVersion(partition, hash, kind, view, offset, -1);
  }

  /** Like `remove` plus `add`, for two values of one kind, of which both or neither expire. So no count changes. */
  replace(
    partition: number,
    hash: number,
    kind: number,
    heldView: DataView,
    heldOffset: number,
    view: DataView,
    offset: number,
    expiresAtMs: number,
  ): void {
    const base = partition * ANTI_ENTROPY_TABLE_WORDS;
    xorVersionIntoDigest(this.words, base, hash, kind, heldView, heldOffset);
    xorVersionIntoDigest(this.words, base, hash, kind, view, offset);
    if (expiresAtMs !== 0 && expiresAtMs < this.firstGoneMs[partition]) this.firstGoneMs[partition] = expiresAtMs;
  }

  #addOrRemoveVersion(
    partition: number,
    hash: number,
    kind: number,
    view: DataView,
    offset: number,
    delta: number,
  ): void {
    xorVersionIntoDigest(this.words, partition * ANTI_ENTROPY_TABLE_WORDS, hash, kind, view, offset);
    const goneMs = deletedOrExpiredAtMs(kind, view, offset);
    if (goneMs !== NEVER_EXPIRES) {
      this.purgeableKeys[partition] += delta;
      if (delta === 1 && goneMs < this.firstGoneMs[partition]) this.firstGoneMs[partition] = goneMs;
    }
    if (kind === RecordKind.serial) this.serial[partition] += delta;
    else if (isEntryKind(kind)) this.entries[partition] += delta;
    else if (kind === RecordKind.register) this.registers[partition] += delta;
  }
}

/** A set of a partition's 64 hash buckets, as a bit mask in two 32-bit words. */
export interface Buckets {
  readonly low: number;
  readonly high: number;
}

export const ALL_BUCKETS: Buckets = { low: 0xffffffff, high: 0xffffffff };

export function hasBucket({ low, high }: Buckets, bucket: number): boolean {
  return ((bucket < 32 ? low >>> bucket : high >>> (bucket - 32)) & 1) === 1;
}

export function isAllBuckets({ low, high }: Buckets): boolean {
  return low === ALL_BUCKETS.low && high === ALL_BUCKETS.high;
}

export function hasNoBucket({ low, high }: Buckets): boolean {
  return low === 0 && high === 0;
}

/** Returns the hash buckets in which the given digest tables are not all equal, and the `doubted` ones. */
export function differingBuckets([first, ...others]: readonly Int32Array[], doubted?: ReadonlySet<number>): Buckets {
  let low = 0;
  let high = 0;
  for (let bucket = 0; bucket < ANTI_ENTROPY_BUCKETS; bucket++) {
    const at = bucket * 2;
    const isEqual = others.every((other) => other[at] === first[at] && other[at + 1] === first[at + 1]);
    if (isEqual && doubted?.has(bucket) !== true) continue;
    if (bucket < 32) low |= 1 << bucket;
    else high |= 1 << (bucket - 32);
  }
  return { low: low >>> 0, high: high >>> 0 };
}

export function bucketOfHash(hash: number): number {
  return hash & (ANTI_ENTROPY_BUCKETS - 1);
}

/**
 * XORs a version into the digest table that begins at `words[base]`, which adds or removes it. Its stamp is read
 * from the record header at `view[offset]`. Two independent mixes in the manner of MurmurHash3's finalizer.
 */
export function xorVersionIntoDigest(
  words: Int32Array,
  base: number,
  hash: number,
  kind: number,
  view: DataView,
  offset: number,
): void {
  // Signed 32-bit throughout: a sum that leaves that range would be a float.
  const key = hash | 0;
  const origin = view.getUint16(offset + 14, true) | (kind << 16);
  const low = view.getInt32(offset + 16, true);
  const high = Math.imul(view.getInt32(offset + 20, true) & LAMPORT_COUNTER_HIGH_WORD_MASK, 0x9e3779b1) ^ origin;
  let first = (Math.imul(key, 0x85ebca6b) + low) | 0;
  first = (Math.imul(first ^ (first >>> 15), 0xc2b2ae35) + high) | 0;
  first = Math.imul(first ^ (first >>> 13), 0x27d4eb2f);
  let second = (Math.imul(low, 0xcc9e2d51) + key) | 0;
  second = (Math.imul(second ^ (second >>> 16), 0x1b873593) + Math.imul(high, 0x165667b1)) | 0;
  second = Math.imul(second ^ (second >>> 14), 0x85ebca77);
  const at = base + bucketOfHash(key) * 2;
  words[at] ^= first ^ (first >>> 16);
  words[at + 1] ^= second ^ (second >>> 15);
}
