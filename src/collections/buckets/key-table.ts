import { contentsOffset } from '../../model/page.js';
import { Entry } from '../entry.js';
import type { JournalRecords } from '../journal-records.js';
import type { PageReader } from '../page-reader.js';
import { malformed } from '../tree-node.js';
import { WORK_COSTS } from '../work.js';
import { type Bucket, offsetOfPlace, pageOfPlace, storedPlace } from './bucket.js';
import { Changes, OPEN, parityOfPlace, UNWRITTEN } from './changes.js';
import { Directory } from './directory.js';
import { HashIndex, PLACE, WORDS_PER_SLOT } from './hash-index.js';
import { KeyRecord } from './key-record.js';
import { type PageList, WORDS_PER_NAME } from './page-list.js';

export const NO_SLOT = -1;
export const ABSENT: Entry = Entry.absent();

/**
 * Finds the newest version of each key of an atomic database: in a bucket's pages, or among the changes since. A version is named
 * by its **place**, and `point` makes it the one that the getters describe. Hot path.
 */
export class KeyTable {
  readonly directory: Directory = new Directory();
  readonly pages: PageReader;
  changes: Changes;
  /** The changes that the checkpoint in progress writes. */
  frozen: Changes | undefined = undefined;
  /** How many checkpoints have begun on these keys. Unlike a generation, it depends on nothing else in the process. */
  checkpoints = 0;
  /** The last erasure that has ended for all buckets. */
  erasedFor = 0;
  /** Whether a tree lies below the buckets, so that a deleted key must keep its slot. */
  keepsDeletions = false;
  /** Has the records of the round in progress. */
  journal: JournalRecords | undefined = undefined;
  /** What `point` has found: an open entry with its name, or else a record. */
  open: Entry | undefined = undefined;
  openName = '';
  readonly record: KeyRecord = new KeyRecord();

  constructor(pages: PageReader, generation: number) {
    this.pages = pages;
    this.changes = new Changes(0, generation);
  }

  changesOf(place: number): Changes {
    return parityOfPlace(place) === this.changes.parity ? this.changes : (this.frozen as Changes);
  }

  isUnfrozenChange(place: number): boolean {
    return place < 0 && parityOfPlace(place) === this.changes.parity;
  }

  /** Unless it `verifies`, the caller may use what it reads only as a hint. */
  point(bucket: Bucket, place: number, verifies = true): this {
    this.open = undefined;
    if (place > 0) return this.#pointInto(bucket.pages, pageOfPlace(place), offsetOfPlace(place), verifies);
    const changes = this.changesOf(place);
    const page = changes.pageOf(place);
    const offset = changes.offsetOf(place);
    if (page === OPEN) {
      this.open = changes.entries[offset] ?? ABSENT;
      this.openName = changes.names[offset];
    } else if (page === UNWRITTEN) {
      const { record } = this;
      record.bytes = (this.journal as JournalRecords).bytes;
      record.view = (this.journal as JournalRecords).view;
      record.at = offset;
    } else this.#pointInto(changes.pages, page, offset, verifies);
    return this;
  }

  #pointInto({ words }: PageList, page: number, offset: number, verifies: boolean): this {
    const { record, pages } = this;
    pages.locate(words, WORDS_PER_NAME * page, record, false);
    record.at = record.start + offset;
    if (!verifies || record.isIntact) return this;
    // This throws if the page has been damaged in memory.
    pages.locate(words, WORDS_PER_NAME * page, record, true);
    return malformed();
  }

  get exists(): boolean {
    return (this.open ?? this.record).exists;
  }

  get dueMs(): number {
    return this.open === undefined ? this.record.dueMs : this.open.dueMs;
  }

  get version(): number {
    return (this.open ?? this.record).version;
  }

  get name(): string {
    return this.open === undefined ? this.record.name : this.openName;
  }

  /** The key's slot, whose version is then pointed at; or `NO_SLOT`. */
  slotOf(bucket: Bucket, index: HashIndex, hash: number, name: string): number {
    for (let slot = index.seek(hash); index.has(slot, hash); slot += WORDS_PER_SLOT) {
      this.point(bucket, index.words[slot + PLACE]);
      if (this.open === undefined ? this.record.hasName(name) : this.openName === name) return slot;
    }
    return NO_SLOT;
  }

  /** May throw `TOO_LONG` after it has built the index. */
  indexOf(bucket: Bucket): HashIndex {
    if (bucket.index !== undefined) return bucket.index;
    const index = new HashIndex(bucket.start, bucket.end, bucket.count + bucket.replayed.length);
    const { work } = this.pages;
    for (let page = 0; page < bucket.pages.length; page++) work.spent += this.#indexPage(bucket, index, page);
    for (const place of bucket.replayed) this.linkReplayed(bucket, index, place, 0);
    bucket.index = index;
    work.spend(bucket.replayed.length * WORK_COSTS.record);
    return index;
  }

  /** Returns the fuel that it has taken. */
  #indexPage(bucket: Bucket, index: HashIndex, page: number): number {
    const record = new KeyRecord();
    this.pages.locate(bucket.pages.words, WORDS_PER_NAME * page, record, true);
    const { start, end } = record;
    let count = 0;
    for (record.at = contentsOffset(record.view, start); record.at < end; record.at += record.size, count++) {
      const { hash } = record;
      const place = storedPlace(page, record.at - start);
      const slot = index.has(index.seek(hash), hash) ? this.slotOf(bucket, index, hash, record.name) : NO_SLOT;
      this.#set(index, slot, hash, record.exists || this.keepsDeletions ? place : 0, 0);
    }
    return count * WORK_COSTS.record + (end - start) * (WORK_COSTS.copiedByte / 2);
  }

  /** The place 0 frees the slot. Returns the key's slot, or `NO_SLOT`. */
  #set(index: HashIndex, slot: number, hash: number, place: number, used: number): number {
    if (slot === NO_SLOT) return place === 0 ? NO_SLOT : index.insert(hash, place, used);
    if (place === 0) index.remove(slot);
    else index.words[slot + PLACE] = place;
    return place === 0 ? NO_SLOT : slot;
  }

  /** Makes a change the newest version of the key that has `slot`. Returns the key's slot now, or `NO_SLOT`. */
  link(index: HashIndex, slot: number, place: number, exists: boolean, used: number): number {
    const changes = this.changesOf(place);
    let before = slot === NO_SLOT ? 0 : index.words[slot + PLACE];
    if (before < 0 && parityOfPlace(before) === changes.parity) {
      changes.setEntry(before, undefined);
      before = changes.beforeOf(before);
    }
    changes.setBefore(place, before);
    // Most locks and jobs come and go between two checkpoints.
    const isKept = exists || before !== 0 || this.keepsDeletions;
    return this.#set(index, slot, changes.hashOf(place), isKept ? place : 0, used);
  }

  linkReplayed(bucket: Bucket, index: HashIndex, place: number, used: number): number {
    const hash = this.changesOf(place).hashOf(place);
    const { exists } = this.point(bucket, place);
    const slot = index.has(index.seek(hash), hash) ? this.slotOf(bucket, index, hash, this.name) : NO_SLOT;
    return this.link(index, slot, place, exists, used);
  }

  /** Takes the last change back. `old` is the place that the key had, and `last` its entry. */
  unlink(index: HashIndex, old: number, last: Entry, used: number): void {
    const { changes } = this;
    const { lastPlace } = changes;
    const hash = changes.hashOf(lastPlace);
    let slot = index.seek(hash);
    while (index.has(slot, hash) && index.words[slot + PLACE] !== lastPlace) slot += WORDS_PER_SLOT;
    this.#set(index, index.has(slot, hash) ? slot : NO_SLOT, hash, old, used);
    if (this.isUnfrozenChange(old)) changes.setEntry(old, last);
    changes.removeLast();
  }

  /**
   * Takes all changes out of the indexes, and returns the buckets that have one, by the pages that list their pages. The table
   * cannot be used afterwards.
   */
  takeIndexedBuckets(): Map<string, Bucket> {
    const buckets = this.directory.buckets.filter(({ index, listPage }) => index !== undefined && listPage !== '');
    for (const bucket of buckets) {
      const index = bucket.index as HashIndex;
      for (let slot = index.words.length; bucket.changedIn !== 0 && slot > index.first;) {
        slot -= WORDS_PER_SLOT;
        let place = index.words[slot + PLACE];
        if (place >= 0) continue;
        while (place < 0) place = this.changesOf(place).beforeOf(place);
        this.#set(index, slot, 0, place, 0);
      }
      // A change may have put an expiry off.
      bucket.due.reset(1);
      bucket.replayed = [];
      bucket.changedIn = 0;
    }
    return new Map(buckets.map((bucket) => [bucket.listPage, bucket]));
  }
}
