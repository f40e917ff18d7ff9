import type { Entry } from '../entry.js';
import type { RecordRun } from '../journal-records.js';
import { INLINE_BYTES_MAX, keyRecordBytes } from './key-record.js';
import { PageList } from './page-list.js';

const WORDS_PER_CHANGE = 4;
const [HASH, BEFORE, PAGE, OFFSET] = [0, 1, 2, 3];
/** In the place of a page: the record is among those of the round in progress. */
export const UNWRITTEN = -1;
/** In the place of a page: the change is an open entry. */
export const OPEN = -2;

/** Which of two `Changes` has the change with this place. Such a place is below 0. */
export const parityOfPlace = (place: number): number => ~place & 1;
const wordsAt = (place: number): number => WORDS_PER_CHANGE * (~place >>> 1);

/**
 * The writes since one checkpoint began, until the next began. A string or a deletion is a record in the journal's own pages, and has
 * no object. A collection stays open, as an entry. Hot path.
 */
export class Changes {
  /** Differs from that of the changes before and after. */
  readonly parity: number;
  readonly generation: number;
  readonly pages: PageList = new PageList();
  /** By `offsetOf` a change. An entry is undefined once a later change here has replaced it. */
  readonly names: string[] = [];
  readonly entries: (Entry | undefined)[] = [];
  /** About the memory of those. */
  openBytes = 0;
  /** The hashes of the keys that were deleted. Unlike the records, they outlast the journal's pages. */
  readonly deletions: number[] = [];
  /** About the bytes that a checkpoint will append. */
  recordBytes = 0;
  #words: Int32Array = new Int32Array(16 * WORDS_PER_CHANGE);
  #end = 0;
  #writtenEnd = 0;

  constructor(parity: number, generation: number) {
    this.parity = parity;
    this.generation = generation;
  }

  get heldBytes(): number {
    return this.#words.byteLength + this.pages.words.byteLength + this.openBytes + 8 * this.deletions.length;
  }

  get lastPlace(): number {
    return ~(2 * (this.#end / WORDS_PER_CHANGE - 1) + this.parity);
  }

  /** Returns the place of the change. `page` is an index into `pages`, or `UNWRITTEN`. */
  addRecord(hash: number, page: number, offset: number, bytes: number): number {
    if (this.#end === this.#words.length) {
      const words = new Int32Array(2 * this.#end);
      words.set(this.#words);
      this.#words = words;
    }
    const words = this.#words;
    const at = this.#end;
    words[at + HASH] = hash;
    words[at + PAGE] = page;
    words[at + OFFSET] = offset;
    this.#end += WORDS_PER_CHANGE;
    this.recordBytes += bytes;
    return this.lastPlace;
  }

  addEntry(hash: number, name: string, entry: Entry): number {
    this.names.push(name);
    this.openBytes += heldBytesOf(entry);
    return this.addRecord(hash, OPEN, this.entries.push(entry) - 1, recordBytesOf(name, entry));
  }

  /** The change must be an open entry of this name. */
  replaceEntry(place: number, name: string, entry: Entry): void {
    this.recordBytes += recordBytesOf(name, entry);
    this.setEntry(place, entry);
  }

  removeLast(): void {
    const { lastPlace } = this;
    if (this.pageOf(lastPlace) === OPEN) {
      this.setEntry(lastPlace, undefined);
      this.names.pop();
      this.entries.pop();
    }
    this.#end -= WORDS_PER_CHANGE;
  }

  /** Does nothing unless the change is an open entry. */
  setEntry(place: number, entry: Entry | undefined): void {
    if (this.pageOf(place) !== OPEN) return;
    const at = this.offsetOf(place);
    this.openBytes += heldBytesOf(entry) - heldBytesOf(this.entries[at]);
    this.entries[at] = entry;
  }

  hashOf(place: number): number {
    return this.#words[wordsAt(place) + HASH];
  }

  pageOf(place: number): number {
    return this.#words[wordsAt(place) + PAGE];
  }

  offsetOf(place: number): number {
    return this.#words[wordsAt(place) + OFFSET];
  }

  /** The key's place before these changes; 0 if it had none. */
  beforeOf(place: number): number {
    return this.#words[wordsAt(place) + BEFORE];
  }

  setBefore(place: number, before: number): void {
    this.#words[wordsAt(place) + BEFORE] = before;
  }

  /** The round's records of this run now lie in a page, from `offset` on. */
  onWritten({ start, text }: RecordRun, page: string, offset: number): void {
    const words = this.#words;
    let index = -1;
    for (; this.#writtenEnd < this.#end; this.#writtenEnd += WORDS_PER_CHANGE) {
      const at = this.#writtenEnd;
      if (words[at + PAGE] !== UNWRITTEN) continue;
      if (words[at + OFFSET] >= start + text.length) return;
      if (index === -1) index = this.pages.add(page);
      words[at + PAGE] = index;
      words[at + OFFSET] += offset - start;
    }
  }
}

function recordBytesOf(name: string, { bytes }: Entry): number {
  return keyRecordBytes(name.length, Math.min(bytes, INLINE_BYTES_MAX));
}

/** Of a collection only the top node is counted. */
function heldBytesOf(entry: Entry | undefined): number {
  if (entry === undefined) return 0;
  return 400 + (entry.tree === undefined ? entry.bytes : 2 * Math.min(entry.bytes, 1024));
}
