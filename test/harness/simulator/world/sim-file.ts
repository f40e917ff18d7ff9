import { decrypting } from '../../../../src/model/file-cipher.js';
import type { SimFaultCounters } from '../faults/sim-faults.js';
import type { SimRandom } from './sim-random.js';

/** The unit in which a device writes. */
export const SECTOR_BYTES = 512;

/** The sectors overwritten between two syncs: their previous content by sector number. */
export interface SimFileLayer {
  readonly before: Map<number, Uint8Array>;
  readonly sizeBefore: number;
  /** The sync failed and the kernel marked the pages clean, so later syncs do not make this layer durable. */
  forgotten: boolean;
}

/**
 * A file as the page cache shows it, with undo layers for the writes that are not durable yet. Writes go to the open
 * layer. A sync closes that layer and, once complete, makes it and all earlier ones durable.
 */
export class SimFile {
  #bytes: Uint8Array;
  #size: number;
  #layers: SimFileLayer[] = [];
  #open: SimFileLayer;

  /** A file whose content is durable already. */
  constructor(content: Uint8Array) {
    this.#bytes = content;
    this.#size = content.length;
    this.#open = this.#newLayer();
  }

  get size(): number {
    return this.#size;
  }

  /** Whether a power cut could lose some of it. */
  get isDirty(): boolean {
    return this.#open.before.size > 0 || this.#layers.some(({ before }) => before.size > 0);
  }

  content(): Uint8Array {
    return this.#bytes.slice(0, this.#size);
  }

  /** Whether the file has `bytes[start, end)` at `position` now and, with `durably`, after any power cut. `key` decrypts it. */
  holds(bytes: Uint8Array, start: number, end: number, position: number, durably: boolean, key?: Uint8Array): boolean {
    if (position + (end - start) > this.#size) return false;
    if (!isAt(this.#bytes.subarray(0, this.#size), 0, position, bytes.subarray(start, end), key)) return false;
    return !durably || [...this.#layers, this.#open].every((layer) => keeps(layer, bytes, start, end, position, key));
  }

  read(target: Uint8Array, offset: number, length: number, position: number): number {
    const count = Math.max(0, Math.min(length, this.#size - position));
    target.set(this.#bytes.subarray(position, position + count), offset);
    return count;
  }

  write(source: Uint8Array, offset: number, length: number, position: number): void {
    if (length === 0) return;
    const end = position + length;
    this.#reserve(end);
    const first = Math.floor(position / SECTOR_BYTES);
    const last = Math.floor((end - 1) / SECTOR_BYTES);
    const old = this.#bytes.slice(first * SECTOR_BYTES, (last + 1) * SECTOR_BYTES);
    for (let sector = first, at = 0; sector <= last; sector++, at += SECTOR_BYTES) {
      if (!this.#open.before.has(sector)) this.#open.before.set(sector, old.subarray(at, at + SECTOR_BYTES));
    }
    this.#bytes.set(source.subarray(offset, offset + length), position);
    if (end > this.#size) this.#size = end;
  }

  /** Starts a sync of all that was written so far; hand the result to `syncDone` or `syncFailed`. */
  beginSync(): SimFileLayer {
    const layer = this.#open;
    this.#layers.push(layer);
    this.#open = this.#newLayer();
    return layer;
  }

  syncDone(layer: SimFileLayer): void {
    const index = this.#layers.indexOf(layer);
    // A later sync completed first and covered this one.
    if (index < 0) return;
    const durable = this.#layers.slice(0, index + 1).filter((earlier) => !earlier.forgotten);
    const forgotten = this.#layers.slice(0, index + 1).filter((earlier) => earlier.forgotten);
    for (const lost of forgotten) {
      for (const { before } of durable) for (const sector of before.keys()) lost.before.delete(sector);
    }
    this.#layers = [...forgotten, ...this.#layers.slice(index + 1)];
  }

  syncFailed(layer: SimFileLayer): void {
    layer.forgotten = true;
  }

  /** Simulates a power cut: each unsynced sector may fall back to an older version, and one may be torn. */
  losePower(random: SimRandom, lossRate: number, faults: SimFaultCounters, tearBytes = 1): void {
    const layers = [this.#open, ...this.#layers.toReversed()];
    const sizeBefore = layers[layers.length - 1].sizeBefore;
    if (sizeBefore < this.#size && random.chance(lossRate)) this.#truncate(random, sizeBefore);
    const lost: { sector: number; older: Uint8Array }[] = [];
    for (const sector of new Set(layers.flatMap((layer) => [...layer.before.keys()]))) {
      if (!random.chance(lossRate)) continue;
      const versions = layers.map((layer) => layer.before.get(sector)).filter((version) => version !== undefined);
      lost.push({ sector, older: random.pick(versions) });
    }
    const torn = random.chance(0.5) ? random.below(lost.length) : -1;
    for (const [index, { sector, older }] of lost.entries()) {
      const kept = index === torn ? random.below(SECTOR_BYTES / tearBytes) * tearBytes : 0;
      faults.bump(index === torn ? 'sector-torn' : 'sector-lost');
      const position = sector * SECTOR_BYTES;
      if (position < this.#size) this.#bytes.set(older.subarray(kept), position + kept);
    }
    this.#bytes.fill(0, this.#size);
    this.#layers = [];
    this.#open = this.#newLayer();
  }

  flipBit(position: number, bit: number): void {
    this.#bytes[position] ^= 1 << bit;
  }

  #truncate(random: SimRandom, sizeBefore: number): void {
    this.#size = sizeBefore + random.below(this.#size - sizeBefore + 1);
  }

  #newLayer(): SimFileLayer {
    return { before: new Map(), sizeBefore: this.#size, forgotten: false };
  }

  /** Grows the buffer in whole sectors, so that each sector can be saved and restored as a unit. */
  #reserve(bytes: number): void {
    const needed = Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, Math.ceil((this.#bytes.length * 1.5) / SECTOR_BYTES) * SECTOR_BYTES));
    grown.set(this.#bytes.subarray(0, this.#size));
    this.#bytes = grown;
  }
}

/** Whether `bytes[start, end)` would stay at `position` if any sectors of the layer were undone. */
function keeps(
  layer: SimFileLayer,
  bytes: Uint8Array,
  start: number,
  end: number,
  position: number,
  key: Uint8Array | undefined,
): boolean {
  if (layer.before.size === 0) return true;
  const endPosition = position + (end - start);
  if (layer.sizeBefore < endPosition) return false;
  for (let sector = Math.floor(position / SECTOR_BYTES); sector * SECTOR_BYTES < endPosition; sector++) {
    const before = layer.before.get(sector);
    if (before === undefined) continue;
    const from = Math.max(position, sector * SECTOR_BYTES);
    const to = Math.min(endPosition, (sector + 1) * SECTOR_BYTES);
    const part = bytes.subarray(start + from - position, start + to - position);
    if (!isAt(before, sector * SECTOR_BYTES, from, part, key)) return false;
  }
  return true;
}

/** Whether `stored`, which lies at `storedAt` in a file, has `expected` at the file's `position`. */
function isAt(
  stored: Uint8Array,
  storedAt: number,
  position: number,
  expected: Uint8Array,
  key: Uint8Array | undefined,
): boolean {
  const read = decrypting(key, (from, length) => {
    const part = stored.subarray(from - storedAt, from - storedAt + length);
    return key === undefined ? part : new Uint8Array(part);
  });
  return Buffer.compare(read(position, expected.length), expected) === 0;
}
