import { BodyWriter } from './body-writer.js';
import { ProtocolError } from './errors.js';
import { EXPIRES_AT_MS_MAX } from './expiry.js';
import { readCounter, writeCounter } from './frame.js';
import { COUNTER_ENTRIES_MAX } from './limits.js';

/**
 * Encoded size of one node's entry in a replicated counter: u16 node number, u16 flags, u64 generation,
 * u64 Lamport counter, u64 total added, u64 total subtracted.
 */
export const COUNTER_ENTRY_BYTES = 36;

const NODE_OFFSET = 0;
const FLAGS_OFFSET = 2;
const GENERATION_OFFSET = 4;
const LAMPORT_COUNTER_OFFSET = 12;
const ADDED_TOTAL_OFFSET = 20;
const SUBTRACTED_TOTAL_OFFSET = 28;
/** On the wire, the expiries of the entries that have one follow the last entry. */
const SEARCHED_ENTRIES_MAX = 16;
const EntryFlag = { removal: 1, expires: 2 } as const;
const EXPIRY_BYTES = 8;

/**
 * The entries of one replicated counter (a PN-counter), in wire format. Each holds the totals that one node added and
 * subtracted, and the Lamport timestamp (`counter`, `node`) of its last update. Totals are u64, passed as two u32.
 * A **removal** is a copy of an entry as a deletion saw it (docs/design/counters.md).
 */
export class CounterEntryList {
  bytes: Uint8Array = new Uint8Array(8 * COUNTER_ENTRY_BYTES);
  view: DataView = new DataView(this.bytes.buffer);
  count = 0;
  readonly #expiries: number[] = [];
  /** For a long list: the last index with each generation, and for each index the one before it with the same. */
  #lastOfGeneration: Map<number, number> | undefined;
  readonly #previous: number[] = [];
  #chained = 0;

  clear(): void {
    this.truncate(0);
  }
  /** Drops all but the first `count` entries. */
  truncate(count: number): void {
    this.count = count;
    this.#lastOfGeneration = undefined;
    this.#chained = 0;
  }

  node(index: number): number {
    return this.view.getUint16(index * COUNTER_ENTRY_BYTES + NODE_OFFSET, true);
  }
  generation(index: number): number {
    return readCounter(this.view, index * COUNTER_ENTRY_BYTES + GENERATION_OFFSET);
  }
  /** The Lamport counter of the last update to the entry at `index`. */
  counter(index: number): number {
    return readCounter(this.view, index * COUNTER_ENTRY_BYTES + LAMPORT_COUNTER_OFFSET);
  }
  /** Upper 32 bits of the total that the entry at `index` has added to the counter. */
  addedHigh(index: number): number {
    return this.view.getUint32(index * COUNTER_ENTRY_BYTES + ADDED_TOTAL_OFFSET + 4, true);
  }
  /** Lower 32 bits of the total that the entry at `index` has added to the counter. */
  addedLow(index: number): number {
    return this.view.getUint32(index * COUNTER_ENTRY_BYTES + ADDED_TOTAL_OFFSET, true);
  }
  /** Upper 32 bits of the total that the entry at `index` has subtracted from the counter. */
  subtractedHigh(index: number): number {
    return this.view.getUint32(index * COUNTER_ENTRY_BYTES + SUBTRACTED_TOTAL_OFFSET + 4, true);
  }
  /** Lower 32 bits of the total that the entry at `index` has subtracted from the counter. */
  subtractedLow(index: number): number {
    return this.view.getUint32(index * COUNTER_ENTRY_BYTES + SUBTRACTED_TOTAL_OFFSET, true);
  }

  isRemoval(index: number): boolean {
    return (this.bytes[index * COUNTER_ENTRY_BYTES + FLAGS_OFFSET] & EntryFlag.removal) !== 0;
  }
  /** In Unix milliseconds; 0 for never. */
  expiresAtMs(index: number): number {
    return this.#expires(index) ? this.#expiries[index] : 0;
  }
  hasExpired(index: number, wallMs: number): boolean {
    return this.#expires(index) && this.#expiries[index] <= wallMs;
  }
  #expires(index: number): boolean {
    return (this.bytes[index * COUNTER_ENTRY_BYTES + FLAGS_OFFSET] & EntryFlag.expires) !== 0;
  }

  /** Says what the item at `index` is. After `push` it is an entry that never expires. */
  mark(index: number, isRemoval: boolean, expiresAtMs: number): void {
    this.bytes[index * COUNTER_ENTRY_BYTES + FLAGS_OFFSET] =
      (isRemoval ? EntryFlag.removal : 0) | (expiresAtMs === 0 ? 0 : EntryFlag.expires);
    if (expiresAtMs !== 0) this.#expiries[index] = expiresAtMs;
  }

  /** Index of the entry of this node and generation, or of its removal; -1 if there is none. */
  find(node: number, generation: number, isRemoval = false): number {
    const isLong = this.count > SEARCHED_ENTRIES_MAX;
    const last = isLong ? this.#lastIndexOf(generation) : this.count - 1;
    for (let index = last; index !== -1; index = isLong ? this.#previous[index] : index - 1) {
      if (this.node(index) === node && this.generation(index) === generation && this.isRemoval(index) === isRemoval)
        return index;
    }
    return -1;
  }

  #lastIndexOf(generation: number): number {
    this.#lastOfGeneration ??= new Map();
    for (; this.#chained < this.count; this.#chained++) {
      const next = this.generation(this.#chained);
      this.#previous[this.#chained] = this.#lastOfGeneration.get(next) ?? -1;
      this.#lastOfGeneration.set(next, this.#chained);
    }
    return this.#lastOfGeneration.get(generation) ?? -1;
  }

  /** Index of the removal of the entry at `index`, or of the entry of that removal; -1 if there is none. */
  counterpartOf(index: number): number {
    return this.find(this.node(index), this.generation(index), !this.isRemoval(index));
  }

  push(
    node: number,
    generation: number,
    counter: number,
    addedHigh: number,
    addedLow: number,
    subtractedHigh: number,
    subtractedLow: number,
  ): void {
    const at = this.count * COUNTER_ENTRY_BYTES;
    if (at + COUNTER_ENTRY_BYTES > this.bytes.length) {
      const bytes = new Uint8Array(this.bytes.length * 2);
      bytes.set(this.bytes);
      this.bytes = bytes;
      this.view = new DataView(bytes.buffer);
    }
    this.count++;
    this.view.setUint32(at + NODE_OFFSET, node, true);
    writeCounter(this.view, at + GENERATION_OFFSET, generation);
    this.set(this.count - 1, counter, addedHigh, addedLow, subtractedHigh, subtractedLow);
  }

  /** Overwrites the Lamport counter and the added and subtracted totals of the entry at `index`. */
  set(
    index: number,
    counter: number,
    addedHigh: number,
    addedLow: number,
    subtractedHigh: number,
    subtractedLow: number,
  ): void {
    const at = index * COUNTER_ENTRY_BYTES;
    writeCounter(this.view, at + LAMPORT_COUNTER_OFFSET, counter);
    this.view.setUint32(at + ADDED_TOTAL_OFFSET, addedLow, true);
    this.view.setUint32(at + ADDED_TOTAL_OFFSET + 4, addedHigh, true);
    this.view.setUint32(at + SUBTRACTED_TOTAL_OFFSET, subtractedLow, true);
    this.view.setUint32(at + SUBTRACTED_TOTAL_OFFSET + 4, subtractedHigh, true);
  }

  /** Adds a copy of the entry at `index` of another list. */
  pushFrom(other: CounterEntryList, index: number): void {
    this.push(
      other.node(index),
      other.generation(index),
      other.counter(index),
      other.addedHigh(index),
      other.addedLow(index),
      other.subtractedHigh(index),
      other.subtractedLow(index),
    );
    this.mark(this.count - 1, other.isRemoval(index), other.expiresAtMs(index));
  }

  /** The entries in wire format; a view unless some expire. */
  get encoded(): Uint8Array {
    const entries = this.bytes.subarray(0, this.count * COUNTER_ENTRY_BYTES);
    if (this.encodedBytes === entries.length) return entries;
    const body = new BodyWriter().bytes(entries);
    for (let index = 0; index < this.count; index++) if (this.#expires(index)) body.u64(this.#expiries[index]);
    return body.finish();
  }

  get encodedBytes(): number {
    let bytes = this.count * COUNTER_ENTRY_BYTES;
    for (let index = 0; index < this.count; index++) if (this.#expires(index)) bytes += EXPIRY_BYTES;
    return bytes;
  }

  /** Replaces the list with the `count` entries in `view[at, end)`. Throws ProtocolError for malformed entries. */
  read(view: DataView, at: number, count: number, end: number = at + count * COUNTER_ENTRY_BYTES): void {
    this.clear();
    let expiryAt = at + count * COUNTER_ENTRY_BYTES;
    // Each entry may have a removal.
    if (count > 2 * COUNTER_ENTRIES_MAX || expiryAt > end)
      throw new ProtocolError('bad-request', at, `${count} entries of a counter`);
    for (let entry = at; this.count < count; entry += COUNTER_ENTRY_BYTES) {
      const node = view.getUint16(entry + NODE_OFFSET, true);
      const generation = readCounter(view, entry + GENERATION_OFFSET);
      const counter = readCounter(view, entry + LAMPORT_COUNTER_OFFSET);
      const isSound =
        node !== 0 && isBelowMaxSafeInteger(generation) && counter !== 0 && isBelowMaxSafeInteger(counter);
      const flags = view.getUint16(entry + FLAGS_OFFSET, true);
      const isRemoval = (flags & EntryFlag.removal) !== 0;
      if (
        !isSound ||
        flags > (EntryFlag.removal | EntryFlag.expires) ||
        this.find(node, generation, isRemoval) !== -1
      ) {
        throw new ProtocolError('bad-request', entry, `entry of a counter by node ${node}, generation ${generation}`);
      }
      this.push(
        node,
        generation,
        counter,
        view.getUint32(entry + ADDED_TOTAL_OFFSET + 4, true),
        view.getUint32(entry + ADDED_TOTAL_OFFSET, true),
        view.getUint32(entry + SUBTRACTED_TOTAL_OFFSET + 4, true),
        view.getUint32(entry + SUBTRACTED_TOTAL_OFFSET, true),
      );
      const expires = (flags & EntryFlag.expires) !== 0;
      this.mark(this.count - 1, isRemoval, expires ? readEntryExpiry(view, expiryAt, end) : 0);
      if (expires) expiryAt += EXPIRY_BYTES;
    }
    if (expiryAt !== end) throw new ProtocolError('bad-request', expiryAt, 'bytes follow the entries of a counter');
  }
}

function readEntryExpiry(view: DataView, at: number, end: number): number {
  const expiresAtMs = at + EXPIRY_BYTES > end ? 0 : readCounter(view, at);
  if (expiresAtMs > 0 && expiresAtMs <= EXPIRES_AT_MS_MAX) return expiresAtMs;
  throw new ProtocolError('bad-request', at, 'the expiry of an entry of a counter is missing or out of range');
}

function isBelowMaxSafeInteger(number: number): boolean {
  return number < Number.MAX_SAFE_INTEGER;
}
