import { ProtocolError } from './errors.js';
import { readCounter, writeCounter } from './frame.js';
import { COUNTER_ENTRIES_MAX } from './limits.js';

/**
 * Encoded size of one node's entry in a replicated counter: u16 node number, u16 zero, u64 generation (restart count),
 * u64 Lamport counter, u64 total added, u64 total subtracted.
 */
export const COUNTER_ENTRY_BYTES = 36;

const NODE_OFFSET = 0;
const GENERATION_OFFSET = 4;
const LAMPORT_COUNTER_OFFSET = 12;
const ADDED_TOTAL_OFFSET = 20;
const SUBTRACTED_TOTAL_OFFSET = 28;

/**
 * The entries of one replicated counter (a PN-counter), in wire format. Each holds the totals that one node added and
 * subtracted, and the Lamport timestamp (`counter`, `node`) of its last update. Totals are u64, passed as two u32.
 */
export class CounterEntryList {
  bytes: Uint8Array = new Uint8Array(8 * COUNTER_ENTRY_BYTES);
  view: DataView = new DataView(this.bytes.buffer);
  count = 0;

  clear(): void {
    this.count = 0;
  }
  /** Drops all but the first `count` entries. */
  truncate(count: number): void {
    this.count = count;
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

  /** Index of the entry of this node and generation (restart count); -1 if there is none. */
  find(node: number, generation: number): number {
    for (let index = 0; index < this.count; index++) {
      if (this.node(index) === node && this.generation(index) === generation) return index;
    }
    return -1;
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
  }

  /** The entries in wire format; a view, not a copy. */
  get encoded(): Uint8Array {
    return this.bytes.subarray(0, this.count * COUNTER_ENTRY_BYTES);
  }

  /** Replaces the list with the `count` entries at `view[at]`. Throws ProtocolError for malformed entries. */
  read(view: DataView, at: number, count: number): void {
    this.clear();
    if (count > COUNTER_ENTRIES_MAX) throw new ProtocolError('bad-request', at, `${count} entries of a counter`);
    for (let entry = at; this.count < count; entry += COUNTER_ENTRY_BYTES) {
      const node = view.getUint16(entry + NODE_OFFSET, true);
      const generation = readCounter(view, entry + GENERATION_OFFSET);
      const counter = readCounter(view, entry + LAMPORT_COUNTER_OFFSET);
      const isSound =
        node !== 0 && isBelowMaxSafeInteger(generation) && counter !== 0 && isBelowMaxSafeInteger(counter);
      if (!isSound || view.getUint16(entry + 2, true) !== 0 || this.find(node, generation) !== -1) {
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
    }
  }
}

function isBelowMaxSafeInteger(number: number): boolean {
  return number < Number.MAX_SAFE_INTEGER;
}
