import { keyHash, SerialContent, viewOf } from '@memdb/protocol';
import { sameBytes } from '../model/same-bytes.js';
import {
  type BackupVersion,
  beatsVersionInOtherLog,
  replacesVersionInSameLog,
  VERSION_BYTES,
  VersionList,
} from './backup-version.js';

/** Where the newest version of a key is stored. */
export type NewestEntry = Pick<BackupVersion, 'file' | 'offset'>;

const INITIAL_SLOTS = 1024;
const LOAD_FACTOR_MAX = 0.7;
/** Bytes per entry without its key: slot 4 / 0.7, key position 10, hash 4, log 2, and two versions. */
const ENTRY_BYTES: number = 22 + 2 * VERSION_BYTES;
export const HASH_RANGE_END: number = 2 ** 32;

/**
 * Finds the newest version of each key whose hash lies in a range: first in each log, then among the logs. The range
 * shrinks when memory runs out, and the rest is left to another pass. Whole keys are stored, so hash collisions do no
 * harm.
 */
export class NewestIndex {
  readonly low: number;
  /** Exclusive upper end of the hash range of this pass. Keys with higher hashes are left to a later pass. */
  high: number = HASH_RANGE_END;
  readonly #bytesMax: number;
  #entries: VersionHashTable = new VersionHashTable();

  constructor(low: number, bytesMax: number) {
    this.low = low;
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#entries.count;
  }

  /** Adds a version from the log with the number `log`. Logs must be added one after another, each in log order. */
  add(key: Uint8Array, log: number, version: BackupVersion): void {
    const hash = keyHash(key, viewOf(key), 0, key.length, 0);
    if (hash < this.low || hash >= this.high) return;
    this.#entries.put(hash, key, log, version);
    while (this.#entries.bytes > this.#bytesMax && this.high - this.low > 1) this.#halveHashRange();
  }

  /** The locations of the newest versions of all keys that are not deleted, sorted by file and offset. */
  values(): NewestEntry[] {
    return this.#entries.values();
  }

  #halveHashRange(): void {
    this.high = this.low + Math.ceil((this.high - this.low) / 2);
    this.#entries = this.#entries.copyWithHashesBelow(this.high);
  }
}

/** A hash table of the newest versions. It keeps one typed array per field, which is smaller than objects. */
class VersionHashTable {
  count = 0;
  #slots: Int32Array = new Int32Array(INITIAL_SLOTS).fill(-1);
  #hashes: Uint32Array = new Uint32Array(INITIAL_SLOTS);
  /**
   * For each entry, the number of the last log that contained its key. The next two fields hold the key's newest
   * version in that log so far, and its newest version in all earlier logs.
   */
  #logs: Uint16Array = new Uint16Array(INITIAL_SLOTS);
  readonly #inLog: VersionList = new VersionList();
  readonly #before: VersionList = new VersionList();
  #keyStarts: Float64Array = new Float64Array(INITIAL_SLOTS);
  #keyLengths: Uint16Array = new Uint16Array(INITIAL_SLOTS);
  #keys: Uint8Array = new Uint8Array(INITIAL_SLOTS * 16);
  #keysView: DataView = viewOf(this.#keys);
  #keyBytes = 0;

  get bytes(): number {
    return this.count * ENTRY_BYTES + this.#keyBytes;
  }

  put(hash: number, key: Uint8Array, log: number, version: BackupVersion): void {
    const slot = this.#findSlot(hash, key);
    let entry = this.#slots[slot];
    if (entry === -1) {
      entry = this.#appendEntry(hash, key);
      this.#slots[slot] = entry;
      if (this.count > this.#slots.length * LOAD_FACTOR_MAX) this.#rehash();
    } else if (this.#logs[entry] !== log) this.#before.set(entry, this.#newestVersionOf(entry));
    else if (!replacesVersionInSameLog(version, this.#inLog.at(entry))) return;
    this.#logs[entry] = log;
    this.#inLog.set(entry, version);
  }

  #newestVersionOf(entry: number): BackupVersion {
    const last = this.#inLog.at(entry);
    if (!this.#before.has(entry)) return last;
    const before = this.#before.at(entry);
    return beatsVersionInOtherLog(last, before) ? last : before;
  }

  values(): NewestEntry[] {
    const found: NewestEntry[] = [];
    for (let entry = 0; entry < this.count; entry++) {
      const { content, file, offset } = this.#newestVersionOf(entry);
      if (content === SerialContent.value) found.push({ file, offset });
    }
    return found.sort((left, right) => left.file - right.file || left.offset - right.offset);
  }

  copyWithHashesBelow(high: number): VersionHashTable {
    const rest = new VersionHashTable();
    for (let entry = 0; entry < this.count; entry++) {
      const hash = this.#hashes[entry];
      if (hash >= high) continue;
      const start = this.#keyStarts[entry];
      const key = this.#keys.subarray(start, start + this.#keyLengths[entry]);
      if (this.#before.has(entry)) rest.#before.set(rest.count, this.#before.at(entry));
      rest.put(hash, key, this.#logs[entry], this.#inLog.at(entry));
    }
    return rest;
  }

  /** Returns the hash table slot that holds the key, or the empty slot where it would be inserted. */
  #findSlot(hash: number, key: Uint8Array): number {
    const slots = this.#slots;
    const view = viewOf(key);
    let slot = hash & (slots.length - 1);
    for (; slots[slot] !== -1; slot = (slot + 1) & (slots.length - 1)) {
      const entry = slots[slot];
      if (this.#hashes[entry] !== hash || this.#keyLengths[entry] !== key.length) continue;
      if (sameBytes(this.#keysView, this.#keyStarts[entry], view, 0, key.length)) break;
    }
    return slot;
  }

  #appendEntry(hash: number, key: Uint8Array): number {
    const entry = this.count++;
    if (entry === this.#hashes.length) this.#growFieldArrays();
    if (this.#keyBytes + key.length > this.#keys.length) {
      this.#keys = growArray(this.#keys, Math.max(this.#keys.length * 2, this.#keyBytes + key.length));
      this.#keysView = viewOf(this.#keys);
    }
    this.#keys.set(key, this.#keyBytes);
    this.#hashes[entry] = hash;
    this.#keyStarts[entry] = this.#keyBytes;
    this.#keyLengths[entry] = key.length;
    this.#keyBytes += key.length;
    return entry;
  }

  #growFieldArrays(): void {
    const length = this.#hashes.length * 2;
    this.#hashes = growArray(this.#hashes, length);
    this.#logs = growArray(this.#logs, length);
    this.#keyStarts = growArray(this.#keyStarts, length);
    this.#keyLengths = growArray(this.#keyLengths, length);
  }

  #rehash(): void {
    const slots = new Int32Array(this.#slots.length * 2).fill(-1);
    for (let entry = 0; entry < this.count; entry++) {
      let slot = this.#hashes[entry] & (slots.length - 1);
      while (slots[slot] !== -1) slot = (slot + 1) & (slots.length - 1);
      slots[slot] = entry;
    }
    this.#slots = slots;
  }
}

type NumberArray = Uint8Array | Uint16Array | Uint32Array | Float64Array;

function growArray<List extends NumberArray>(list: List, length: number): List {
  const copy = new (list.constructor as new (length: number) => List)(length);
  copy.set(list as never);
  return copy;
}
