import { SCAN_MIX as MIX, partitionOfHash } from '@memdb/protocol';
import {
  isReplicatedKind,
  kindOf,
  namespaceOf,
  RECORD_HEADER_BYTES,
  recordKeyLength,
  recordKindLength,
} from '../../model/record.js';
import { sameBytes } from '../../model/same-bytes.js';
import type { SegmentTable } from '../log/segment-table.js';

/** Slots of a new table, before jitter. 256 tables × 32 slots × 8 bytes = 64 KiB for an empty store. */
const INITIAL_SLOTS = 32;
const LOAD_FACTOR_MAX = 0.8;
const TABLE_GROWTH_FACTOR = 1.25;
/**
 * A table also grows when a new key lies this far behind its home slot. Keys that come in scan order, as in a move or the
 * replay of one, all fall into the start of a table that is too small for the rest. That would take quadratic time.
 */
const DISPLACEMENT_MAX = 512;
/** Such growth ends at this load, since it does not help against equal hashes. */
const LOAD_FACTOR_MIN: number = 1 / 32;
const GOLDEN_RATIO_FRACTION = 0.618033988749895;
const HASH_TO_FRACTION_SCALE: number = 2 ** -32;
const SLOT_BYTES = 8;
const CACHE_LINE_BYTES = 64;
/** Bytes of a record that a key comparison reads: the header and a short key, usually two cache lines. */
const HEADER_AND_KEY_BYTES: number = RECORD_HEADER_BYTES + 12;
/** Most keys that `prefetchKeys` prefetches in one call; more than any caller passes. */
const PREFETCH_KEYS_MAX = 256;
/** Multiplicative inverse of the hash-mixing constant `MIX` modulo 2^32. Recovers a key's hash from its mixed hash. */
const HASH_MIX_INVERSE = 0x0e8b2f51;
/** Scan position that marks the end of a partition: 2^32, one more than the largest hash. */
export const PARTITION_END_POSITION = 4294967296;

/**
 * For how many eviction sweeps a key is spared after a write or a read. `never` marks a key that cannot be evicted,
 * such as a tombstone, until it is written again.
 */
const EVICTION_SWEEPS_SPARED = { written: 1, read: 2, never: 255 } as const;

/** Callback of an index scan. Receives a key's mixed (scrambled) hash and the log location of its record. */
export type IndexScanCallback = (mixed: number, location: number) => void;

/**
 * Maps a key to the location of its newest record. Each partition has its own open-addressing table, so growing one
 * takes microseconds. The load is 0.64 to 0.8, or 10 to 12.5 bytes a key. Tables grow at different moments, so the
 * total stays near the middle.
 *
 * The keys of a partition share the top bits of their hash, so a multiplication mixes the lower bits upwards. Slots
 * store this mixed hash, so growing reads no record. If two keys share all 32 bits, the key bytes decide.
 *
 * `find` remembers its slot for `insertAtFoundSlot` and `replaceAtFoundSlot`. Hot path.
 */
export class KeyIndex {
  readonly #segments: SegmentTable;
  #partitions = 0;
  #reserved = 0;
  /**
   * One linear-probing hash table per partition. Each slot is a pair: the key's mixed hash, and its record's location.
   */
  readonly #tables: Int32Array[] = [];
  #counts: Int32Array = new Int32Array(0);
  #foundPartition = 0;
  #foundSlot = 0;
  #foundMixed = 0;
  /** For each partition and slot, how many more eviction sweeps spare the key; undefined unless eviction is enabled. */
  #sweepsToSpare: Uint8Array[] | undefined;
  #evictionSweepSlot = 0;
  /** Scratch space for prefetching: the partition of each key in the batch. */
  readonly #prefetchPartitions: Uint16Array = new Uint16Array(PREFETCH_KEYS_MAX);
  readonly #prefetchSlots: Int32Array = new Int32Array(PREFETCH_KEYS_MAX);
  /** XOR of all prefetched words. Never used: it only keeps the compiler from optimizing the prefetching reads away. */
  #prefetchSink = 0;
  /** Bytes of all tables. */
  bytes = 0;
  /** After a `find` that missed: the location of a record with the same hash and another key, or 0. */
  collision = 0;

  constructor(segments: SegmentTable, partitions: number) {
    this.#segments = segments;
    this.reset(partitions);
  }

  get partitions(): number {
    return this.#partitions;
  }

  /** The partition that the last `find` searched. Hot path. */
  get foundPartition(): number {
    return this.#foundPartition;
  }

  /**
   * Starts tracking key use for `sweepToUnusedKey`, at one byte a slot. The clock algorithm (Corbató 1968) approximates
   * LRU: a hand sweeps over the slots, and spares a used key for a few passes.
   */
  enableLruTracking(): void {
    this.#sweepsToSpare = this.#tables.map((table) => new Uint8Array(table.length >>> 1));
    for (const uses of this.#sweepsToSpare) this.bytes += uses.length;
  }

  /**
   * Marks the key that `find` last found as recently read, for LRU eviction. Hot path: about 1 ns, and nothing if
   * eviction is off.
   */
  markRecentlyRead(): void {
    if (this.#sweepsToSpare !== undefined)
      this.#sweepsToSpare[this.#foundPartition][this.#foundSlot >>> 1] = EVICTION_SWEEPS_SPARED.read;
  }

  /**
   * Marks the key that `find` last looked up as recently written, for LRU eviction. `alive` is false for a deletion.
   * Hot path.
   */
  markRecentlyWritten(alive: boolean): void {
    if (this.#sweepsToSpare === undefined) return;
    this.#sweepsToSpare[this.#foundPartition][this.#foundSlot >>> 1] = alive
      ? EVICTION_SWEEPS_SPARED.written
      : EVICTION_SWEEPS_SPARED.never;
  }

  /** Sizes the tables of an empty index for `keys`. Growing step by step would move each key five times. */
  reserve(keys: number): void {
    this.#reserved = keys;
    this.reset(this.#partitions);
  }

  /** Empties the index and creates new tables for `partitions` partitions. */
  reset(partitions: number): void {
    this.#partitions = partitions;
    this.#tables.length = 0;
    this.#counts = new Int32Array(partitions);
    const tracked = this.#sweepsToSpare !== undefined;
    this.#sweepsToSpare = undefined;
    this.bytes = 0;
    const slots = Math.max(INITIAL_SLOTS, this.#reserved / partitions / LOAD_FACTOR_MAX);
    for (let partition = 0; partition < partitions; partition++) {
      // Spread evenly over one growth step, on a logarithmic scale.
      const jitter = TABLE_GROWTH_FACTOR ** ((partition * GOLDEN_RATIO_FRACTION) % 1);
      const capacity = Math.round(slots * jitter);
      this.#tables.push(new Int32Array(capacity * 2));
      this.bytes += capacity * SLOT_BYTES;
    }
    if (tracked) this.enableLruTracking();
  }

  /** Shrinks a partition's table if it is empty, or below a quarter of its maximum load. */
  shrink(partition: number): void {
    const least = Math.round(INITIAL_SLOTS * TABLE_GROWTH_FACTOR ** ((partition * GOLDEN_RATIO_FRACTION) % 1));
    const capacity = Math.max(least, Math.ceil((2 * this.#counts[partition]) / LOAD_FACTOR_MAX));
    if (capacity * (this.#counts[partition] === 0 ? 1 : 2) < this.slotsOf(partition))
      this.#resizePartitionTable(partition, capacity);
  }

  /**
   * Prefetches what lookups of these hashes will read: the slot, the record, and either the start of the value
   * (`values`) or the record's live bit. No iteration waits for another, so the cache misses overlap. Handles the first
   * `PREFETCH_KEYS_MAX` hashes.
   */
  prefetchKeys(hashes: Float64Array, count: number, values: boolean): void {
    const partitions = this.#partitions;
    const tables = this.#tables;
    const partitionAt = this.#prefetchPartitions;
    const slotAt = this.#prefetchSlots;
    const warmed = Math.min(count, PREFETCH_KEYS_MAX);
    // The shorter a loop's body, the more loads the CPU overlaps. So all slots are computed before any is read.
    for (let at = 0; at < warmed; at++) {
      const hash = hashes[at];
      const partition = partitionOfHash(hash, partitions);
      partitionAt[at] = partition;
      slotAt[at] = homeSlotOf(Math.imul(hash, MIX), tables[partition].length >>> 1) * 2;
    }
    let sum = 0;
    for (let at = 0; at < warmed; at++) sum ^= tables[partitionAt[at]][slotAt[at]];
    let found = 0;
    for (let at = 0; at < warmed; at++) {
      const slots = tables[partitionAt[at]];
      const mixed = Math.imul(hashes[at], MIX);
      let slot = slotAt[at];
      while (slots[slot + 1] !== 0 && slots[slot] !== mixed) {
        slot += 2;
        if (slot === slots.length) slot = 0;
      }
      // Reuses an element whose slot was already read.
      if (slots[slot + 1] !== 0) slotAt[found++] = slots[slot + 1];
    }
    const segments = this.#segments;
    for (let at = 0; at < found; at++) {
      const segment = segments.segmentAt(slotAt[at]);
      const offset = segments.offsetAt(slotAt[at]);
      const { view } = segment;
      const last = segment.capacity - 4;
      sum ^= view.getInt32(offset, true);
      sum ^= view.getInt32(Math.min(offset + HEADER_AND_KEY_BYTES, last), true);
      if (values) {
        sum ^= view.getInt32(Math.min(offset + CACHE_LINE_BYTES, last), true);
        sum ^= view.getInt32(Math.min(offset + 2 * CACHE_LINE_BYTES, last), true);
      } else {
        sum ^= segment.livenessBitmapWordAt(offset);
      }
    }
    this.#prefetchSink ^= sum;
  }

  /** Prefetches the index slots of these hashes into the CPU cache, but not the records that they point to. */
  prefetchSlots(hashes: Float64Array, count: number): void {
    const tables = this.#tables;
    let sum = 0;
    for (let at = 0; at < count; at++) {
      const slots = tables[partitionOfHash(hashes[at], this.#partitions)];
      const mixed = Math.imul(hashes[at], MIX);
      sum ^= slots[homeSlotOf(mixed, slots.length >>> 1) * 2];
    }
    this.#prefetchSink ^= sum;
  }

  /**
   * Location of the key `view[keyStart, +keyLength)` in `namespace`; 0 when the index does not have it. A key and a
   * counter never match, even with equal bytes and hashes.
   */
  find(hash: number, view: DataView, keyStart: number, keyLength: number, namespace: number): number {
    const partition = partitionOfHash(hash, this.#partitions);
    const slots = this.#tables[partition];
    const mixed = Math.imul(hash, MIX);
    const end = slots.length;
    let slot = homeSlotOf(mixed, end >>> 1) * 2;
    let collision = 0;
    this.#foundPartition = partition;
    for (;;) {
      const location = slots[slot + 1];
      if (location === 0) break;
      if (slots[slot] === mixed) {
        if (this.#recordHasKey(location, view, keyStart, keyLength, namespace)) {
          this.#foundSlot = slot;
          return location;
        }
        collision = location;
      }
      slot += 2;
      if (slot === end) slot = 0;
    }
    this.#foundSlot = slot;
    this.#foundMixed = mixed;
    this.collision = collision;
    return 0;
  }

  /**
   * Whether a slot for `hash` points to `location`. Compares no key bytes, and remembers the slot as `find` does. Hot
   * path.
   */
  findSlotPointingTo(hash: number, location: number): boolean {
    const partition = partitionOfHash(hash, this.#partitions);
    const slots = this.#tables[partition];
    const mixed = Math.imul(hash, MIX);
    const end = slots.length;
    let slot = homeSlotOf(mixed, end >>> 1) * 2;
    for (;;) {
      const held = slots[slot + 1];
      if (held === 0) return false;
      if (held === location) break;
      slot += 2;
      if (slot === end) slot = 0;
    }
    this.#foundPartition = partition;
    this.#foundSlot = slot;
    return true;
  }

  /**
   * The location that the last `find` returned. Throws if that search was for another hash, because the caller is about
   * to change the slot. Hot path.
   */
  lastFoundLocation(hash: number): number {
    const slots = this.#tables[this.#foundPartition];
    const location = slots[this.#foundSlot + 1];
    const mixed = location === 0 ? this.#foundMixed : slots[this.#foundSlot];
    if (mixed !== Math.imul(hash, MIX)) throw new Error('the index was asked for another key since');
    return location;
  }

  /** Inserts the key that the last `find` missed. */
  insertAtFoundSlot(location: number): void {
    const partition = this.#foundPartition;
    const slots = this.#tables[partition];
    slots[this.#foundSlot] = this.#foundMixed;
    slots[this.#foundSlot + 1] = location;
    if (this.#sweepsToSpare !== undefined)
      this.#sweepsToSpare[partition][this.#foundSlot >>> 1] = EVICTION_SWEEPS_SPARED.written;
    const count = ++this.#counts[partition];
    const capacity = slots.length >>> 1;
    const behind = (this.#foundSlot >>> 1) - homeSlotOf(this.#foundMixed, capacity);
    const isCrowded = (behind < 0 ? behind + capacity : behind) > DISPLACEMENT_MAX && this.collision === 0;
    if (count > capacity * (isCrowded ? LOAD_FACTOR_MIN : LOAD_FACTOR_MAX))
      this.#resizePartitionTable(partition, Math.ceil(capacity * TABLE_GROWTH_FACTOR));
  }

  /** Updates the location of the key that the last `find` found. */
  replaceAtFoundSlot(location: number): void {
    this.#tables[this.#foundPartition][this.#foundSlot + 1] = location;
  }

  /**
   * Repoints the slot that `findSlotPointingTo` just found from one log location to another. Throws if another lookup
   * came in between. Hot path.
   */
  relocateFoundSlot(from: number, to: number): void {
    const slots = this.#tables[this.#foundPartition];
    if (slots[this.#foundSlot + 1] !== from) throw new Error('the index was asked for another record since');
    slots[this.#foundSlot + 1] = to;
  }

  /** Number of keys in a partition. */
  countOf(partition: number): number {
    return this.#counts[partition];
  }

  /** Whether no partition has a key. */
  get isEmpty(): boolean {
    return this.#counts.every((count) => count === 0);
  }

  /** Removes the key that `find` has just found, and shifts displaced keys back into the hole. */
  eraseFoundKey(): void {
    const partition = this.#foundPartition;
    const slots = this.#tables[partition];
    const uses = this.#sweepsToSpare?.[partition];
    const end = slots.length;
    const capacity = end >>> 1;
    let hole = this.#foundSlot;
    let at = hole;
    for (;;) {
      at = at + 2 === end ? 0 : at + 2;
      if (slots[at + 1] === 0) break;
      const home = homeSlotOf(slots[at], capacity) * 2;
      // The key may move into the hole unless its home slot lies between the hole and its current slot.
      const fromHole = at - hole + (at < hole ? end : 0);
      const fromHome = at - home + (at < home ? end : 0);
      if (fromHome < fromHole) continue;
      slots[hole] = slots[at];
      slots[hole + 1] = slots[at + 1];
      if (uses !== undefined) uses[hole >>> 1] = uses[at >>> 1];
      hole = at;
    }
    slots[hole] = 0;
    slots[hole + 1] = 0;
    this.#counts[partition]--;
  }

  /** Calls `visit` for each key of a partition; the index must not change meanwhile. */
  each(partition: number, visit: (hash: number, location: number) => void): void {
    const slots = this.#tables[partition];
    for (let slot = 0; slot < slots.length; slot += 2) {
      if (slots[slot + 1] !== 0) visit(unmixHash(slots[slot]), slots[slot + 1]);
    }
  }

  /**
   * Like `each`, for a caller that reads the records. They are prefetched a few at a time, so that the cache misses overlap.
   */
  eachRecord(partition: number, visit: (hash: number, location: number) => void): void {
    const slots = this.#tables[partition];
    const segments = this.#segments;
    for (let from = 0; from < slots.length; from += 2 * PREFETCH_KEYS_MAX) {
      const to = Math.min(slots.length, from + 2 * PREFETCH_KEYS_MAX);
      let sum = 0;
      for (let slot = from + 1; slot < to; slot += 2) {
        if (slots[slot] === 0) continue;
        const { view, capacity } = segments.segmentAt(slots[slot]);
        const offset = segments.offsetAt(slots[slot]);
        sum ^= view.getInt32(offset, true) ^ view.getInt32(Math.min(offset + CACHE_LINE_BYTES, capacity - 4), true);
      }
      this.#prefetchSink ^= sum;
      for (let slot = from; slot < to; slot += 2)
        if (slots[slot + 1] !== 0) visit(unmixHash(slots[slot]), slots[slot + 1]);
    }
  }

  /** Calls `visit` for each key with this hash; nearly always one, or all entries of a counter. */
  forEachKeyWithHash(hash: number, visit: (location: number) => void): void {
    const slots = this.#tables[partitionOfHash(hash, this.#partitions)];
    const mixed = Math.imul(hash, MIX);
    const end = slots.length;
    let slot = homeSlotOf(mixed, end >>> 1) * 2;
    for (; slots[slot + 1] !== 0; slot = slot + 2 === end ? 0 : slot + 2) {
      if (slots[slot] === mixed) visit(slots[slot + 1]);
    }
  }

  /**
   * Visits, in no order, every key of `partition` whose unsigned mixed hash is at least `from` and below the return
   * value. Reads about `slots` slots. Returns `PARTITION_END_POSITION` at the end.
   *
   * The range is one of hashes, not of slots, so it means the same after growth and on other nodes. Hashes map to slots
   * in order, and no slot between a key's home and its actual slot is empty. So all keys of the range lie between the
   * home of `from` and the first empty slot after the range's last home.
   */
  scanHashRange(partition: number, from: number, slots: number, visit: IndexScanCallback): number {
    const table = this.#tables[partition];
    const capacity = table.length >>> 1;
    const first = Math.floor(from * HASH_TO_FRACTION_SCALE * capacity);
    const last = first + slots;
    const to = last >= capacity ? PARTITION_END_POSITION : firstHashOfHomeSlot(last, capacity);
    for (let seen = 0, slot = first * 2; seen < capacity; seen++) {
      const location = table[slot + 1];
      if (location === 0) {
        if (first + seen >= last || first + seen >= capacity) break;
      } else {
        const mixed = table[slot] >>> 0;
        if (mixed >= from && mixed < to) visit(mixed, location);
      }
      slot += 2;
      if (slot === table.length) slot = 0;
    }
    return to;
  }

  /** Number of slots in a partition's table. */
  slotsOf(partition: number): number {
    return this.#tables[partition].length >>> 1;
  }

  /** The slot at which the eviction sweep should continue after the last `sweepToUnusedKey` call. */
  get evictionSweepSlot(): number {
    return this.#evictionSweepSlot;
  }

  /**
   * Sweeps at most `slots` slots of a partition from `slot` on, for eviction by the clock algorithm, without wrapping.
   * Returns the log location of the first key that was not used recently, or 0. Hot path: 1 to 2 ns a slot.
   */
  sweepToUnusedKey(partition: number, slot: number, slots: number): number {
    const uses = this.#sweepsToSpare?.[partition];
    const table = this.#tables[partition];
    const end = Math.min(slot + slots, table.length >>> 1);
    if (uses === undefined) {
      this.#evictionSweepSlot = end;
      return 0;
    }
    for (let at = slot; at < end; at++) {
      const location = table[at * 2 + 1];
      if (location === 0) continue;
      const use = uses[at];
      if (use === EVICTION_SWEEPS_SPARED.never) continue;
      if (use === 0) {
        this.#evictionSweepSlot = at + 1;
        return location;
      }
      uses[at] = use - 1;
    }
    this.#evictionSweepSlot = end;
    return 0;
  }

  /** Hash of the eviction candidate that `sweepToUnusedKey` last returned. */
  evictionCandidateHash(partition: number): number {
    return unmixHash(this.#tables[partition][(this.#evictionSweepSlot - 1) * 2]);
  }

  /**
   * Marks the candidate that `sweepToUnusedKey` last returned as not evictable, so that sweeps skip it until it is
   * written again.
   */
  markNotEvictable(partition: number): void {
    if (this.#sweepsToSpare !== undefined)
      this.#sweepsToSpare[partition][this.#evictionSweepSlot - 1] = EVICTION_SWEEPS_SPARED.never;
  }

  /** Takes back every `markNotEvictable`. The sweep marks those keys again that are still not evictable. */
  reconsiderEvictions(): void {
    for (const uses of this.#sweepsToSpare ?? [])
      for (let at = 0; at < uses.length; at++) if (uses[at] === EVICTION_SWEEPS_SPARED.never) uses[at] = 0;
  }

  #recordHasKey(location: number, view: DataView, keyStart: number, keyLength: number, namespace: number): boolean {
    const segment = this.#segments.segmentAt(location);
    const offset = this.#segments.offsetAt(location);
    const kind = kindOf(recordKindLength(segment.view, offset));
    return (
      recordKeyLength(segment.view, offset) === keyLength &&
      namespaceOf(kind) === namespace &&
      // A flipped bit may give an invalid kind, and a serial key would then be taken for a plain one.
      isReplicatedKind(kind) &&
      sameBytes(segment.view, offset + RECORD_HEADER_BYTES, view, keyStart, keyLength)
    );
  }

  #resizePartitionTable(partition: number, capacity: number): void {
    const old = this.#tables[partition];
    const end = capacity * 2;
    const slots = new Int32Array(end);
    const oldUses = this.#sweepsToSpare?.[partition];
    const uses = oldUses === undefined ? undefined : new Uint8Array(capacity);
    for (let from = 0; from < old.length; from += 2) {
      const location = old[from + 1];
      if (location === 0) continue;
      const mixed = old[from];
      let slot = homeSlotOf(mixed, capacity) * 2;
      while (slots[slot + 1] !== 0) {
        slot += 2;
        if (slot === end) slot = 0;
      }
      slots[slot] = mixed;
      slots[slot + 1] = location;
      if (uses !== undefined && oldUses !== undefined) uses[slot >>> 1] = oldUses[from >>> 1];
    }
    const added = capacity - (old.length >>> 1);
    this.bytes += added * SLOT_BYTES;
    if (uses !== undefined && this.#sweepsToSpare !== undefined) {
      this.#sweepsToSpare[partition] = uses;
      this.bytes += added;
    }
    this.#tables[partition] = slots;
  }
}

/** Recovers a key's hash from the mixed (multiplied by `MIX`) form that the index stores. */
export function unmixHash(mixed: number): number {
  return Math.imul(mixed, HASH_MIX_INVERSE) >>> 0;
}

/**
 * The slot where the search for a mixed hash begins. Hot path: `| 0` cuts the fraction off in half the time of `floor`.
 */
function homeSlotOf(mixed: number, capacity: number): number {
  return ((mixed >>> 0) * HASH_TO_FRACTION_SCALE * capacity) | 0;
}

/** The lowest mixed hash whose home slot is `home` or later. */
function firstHashOfHomeSlot(home: number, capacity: number): number {
  let hash = Math.ceil((home * PARTITION_END_POSITION) / capacity);
  // The division may round either way; the mapping itself decides.
  while (hash > 0 && Math.floor((hash - 1) * HASH_TO_FRACTION_SCALE * capacity) >= home) hash--;
  while (Math.floor(hash * HASH_TO_FRACTION_SCALE * capacity) < home) hash++;
  return hash;
}
