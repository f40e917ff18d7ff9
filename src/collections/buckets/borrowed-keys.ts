import { viewOf } from '@memdb/protocol';
import { TwoGenerations } from '../../model/two-generations.js';
import type { DatabaseFacts } from '../collection.js';
import { DatabaseKeys, type NamesPage } from '../database-keys.js';
import type { Entry } from '../entry.js';
import { DatabaseRecord, JournalPages, writeList } from '../journal.js';
import { JournalRecords } from '../journal-records.js';
import type { PageReader } from '../page-reader.js';
import type { PageWriter } from '../page-writer.js';
import type { UndoLog } from '../undo-log.js';
import { eachListedName } from './bucket-keys.js';
import { HashIndex, PLACE, WORDS_PER_SLOT } from './hash-index.js';
import type { KeyAnswer, KeyQuestion } from './key-lender.js';
import { HASH_CURSOR } from './key-listing.js';
import { appendKeyRecord, bytesOfKey, KeyRecord } from './key-record.js';
import { ABSENT } from './key-table.js';
import { HASH_END, NameHash } from './name-hash.js';

/** A question takes as long as copying some dozens of records, so each brings a **cell** of about this many neighbours. */
const KEYS_PER_CELL = 48;
const CELL_BYTES_MAX: number = 256 * 1024 * 1024;
const NAMES_PER_LISTING = 4096;
const DRAWN_AMONG = 16;
const PAGED_RECORD_BYTES: number = 1024 * 1024;
const NO_NAMES: NamesPage = { names: [], next: 0 };

/** Throws `AbsentPageError` if the proposer no longer has these keys open. */
export type AskForKeys = (question: KeyQuestion) => KeyAnswer;

/** What commands in a thread have written to an atomic database. */
export interface ThreadJournal {
  /** The page that stands for all its records, and their number and bytes. */
  readonly page: string;
  readonly records: number;
  readonly recordBytes: number;
  /** The database as it is afterwards. */
  readonly facts: DatabaseFacts;
  readonly bytes: number;
}

/** The keys of an atomic database as a thread sees them: it asks the proposer for those that it touches, and keeps its own writes. */
export class BorrowedKeys extends DatabaseKeys {
  dueMs: number;
  readonly #pages: PageReader;
  readonly #facts: DatabaseFacts;
  readonly #hash: NameHash;
  /** Undefined after a flush, and for a database without keys. */
  readonly #ask: AskForKeys | undefined;
  readonly #isFlushed: boolean;
  readonly #cellWidth: number;
  readonly #cells: TwoGenerations<number, Uint8Array> = new TwoGenerations(
    CELL_BYTES_MAX,
    ({ length }) => 200 + length,
  );
  readonly #record: KeyRecord = new KeyRecord();
  readonly #written: Map<string, Entry> = new Map();
  /** The collections that have been read, which commands may change in place. */
  readonly #collections: Map<string, Entry> = new Map();
  /** The written names that the proposer lacks, and the first so many of them by their hashes. A place is 1 + an index. */
  readonly #created: string[] = [];
  readonly #createdIndex: HashIndex = new HashIndex(0, HASH_END, 0);
  /** The hashes of the keys that were used; undefined unless they count. */
  used: Set<number> | undefined = undefined;
  #lastName: string | undefined = undefined;
  #lastEntry: Entry = ABSENT;

  constructor(pages: PageReader, facts: DatabaseFacts, ask: AskForKeys | undefined, isFlushed = false) {
    super();
    this.#pages = pages;
    this.#facts = facts;
    this.#hash = new NameHash(facts.seed);
    this.#ask = ask;
    this.#isFlushed = isFlushed;
    this.#cellWidth = Math.ceil(HASH_END / Math.max(1, facts.keys / KEYS_PER_CELL));
    this.dueMs = (ask !== undefined && facts.dueMs) || Number.POSITIVE_INFINITY;
  }

  emptied(): BorrowedKeys {
    const keys = new BorrowedKeys(this.#pages, { ...this.#facts, isConverting: false }, undefined, true);
    keys.used = this.used;
    return keys;
  }

  get layout(): DatabaseKeys['layout'] {
    return this.#facts;
  }

  protected bytesOf(name: string, entry: Entry): number {
    return bytesOfKey(name, entry);
  }

  find(name: string): Entry {
    if (name === this.#lastName) return this.#lastEntry;
    this.#lastEntry = this.#written.get(name) ?? this.#collections.get(name) ?? this.#borrow(name);
    this.#lastName = name;
    return this.#lastEntry;
  }

  #borrow(name: string): Entry {
    if (this.#ask === undefined) return ABSENT;
    const hash = this.#hash.of(name);
    // The keys in a tree are in no cell.
    const bytes = this.#facts.isConverting
      ? (this.#ask({ kind: 'record', name }) as Uint8Array)
      : this.#cellOf(hash, this.#ask);
    const record = this.#record;
    record.bytes = bytes;
    record.view = viewOf(bytes);
    for (record.at = 0; record.at < bytes.length; record.at += record.size) {
      if (record.hash !== hash || !record.hasName(name)) continue;
      const entry = record.toEntry(this.#pages);
      if (entry.tree !== undefined) this.#collections.set(name, entry);
      return entry;
    }
    return ABSENT;
  }

  #cellOf(hash: number, ask: AskForKeys): Uint8Array {
    const from = hash - (hash % this.#cellWidth);
    let cell = this.#cells.get(from);
    if (cell === undefined) {
      cell = ask({ kind: 'records', from, to: Math.min(HASH_END, from + this.#cellWidth) }) as Uint8Array;
      this.#cells.set(from, cell);
    }
    return cell;
  }

  protected store(name: string, entry: Entry, last: Entry, undo: UndoLog): boolean {
    const isFirst = !this.#written.has(name);
    if (isFirst && !last.exists) this.#created.push(name);
    this.#written.set(name, entry);
    this.#lastEntry = entry;
    if (entry.dueMs !== 0) this.dueMs = Math.min(this.dueMs, entry.dueMs);
    undo.add(BorrowedKeys.#unstore, this, name, last, undefined);
    return true;
  }

  /** The key stays among the written ones, with the entry and version that it had. */
  static readonly #unstore = (keys: BorrowedKeys, name: string, last: Entry): void => {
    keys.#written.set(name, last);
    keys.#lastName = undefined;
  };

  use(name: string): void {
    this.used?.add(this.#hash.of(name));
  }

  #list(cursor: number, count: number, prefix: string, nowMs: number): NamesPage {
    return (this.#ask?.({ kind: 'list', cursor, count, prefix, nowMs }) as NamesPage | undefined) ?? NO_NAMES;
  }

  expiredNames(nowMs: number, most: number): Set<string> {
    const { names } = (this.#ask?.({ kind: 'expired', nowMs, most }) as NamesPage | undefined) ?? NO_NAMES;
    return new Set(names.filter((name) => this.find(name).hasEnded(nowMs)));
  }

  eachName(prefix: string, nowMs: number, visit: (name: string) => void): void {
    const written = this.#written;
    eachListedName(
      (cursor) => this.#list(cursor, NAMES_PER_LISTING, prefix, nowMs),
      (name) => void (written.has(name) || visit(name)),
    );
    for (const [name, entry] of written)
      if (entry.exists && !entry.hasEnded(nowMs) && name.startsWith(prefix)) visit(name);
  }

  scan(cursor: number, count: number): NamesPage {
    const theirs = this.#list(cursor, count, '', 0);
    const isHash = cursor >= HASH_CURSOR && cursor < HASH_CURSOR + HASH_END;
    const stillExists = (name: string): boolean => this.#written.get(name)?.exists !== false;
    if (!isHash && this.#facts.isConverting) return { names: theirs.names.filter(stillExists), next: theirs.next };
    let end = theirs.next === 0 ? HASH_END : theirs.next - HASH_CURSOR;
    const own: string[] = [];
    const index = this.#indexOfCreated();
    const { words } = index;
    for (
      let slot = index.seek(isHash ? cursor - HASH_CURSOR : 0), lastHash = -1;
      slot < words.length;
      slot += WORDS_PER_SLOT
    ) {
      if (words[slot + PLACE] === 0) continue;
      if (own.length >= count && words[slot] !== lastHash) end = Math.min(end, words[slot]);
      if (words[slot] >= end) break;
      lastHash = words[slot];
      own.push(this.#created[words[slot + PLACE] - 1]);
    }
    const names = [...theirs.names.filter((name) => this.#hash.of(name) < end), ...own].filter(stillExists);
    return { names, next: end === HASH_END ? 0 : HASH_CURSOR + end };
  }

  #indexOfCreated(): HashIndex {
    const index = this.#createdIndex;
    while (index.count < this.#created.length)
      index.insert(this.#hash.of(this.#created[index.count]), index.count + 1, 0);
    return index;
  }

  drawName(randomBelow: (bound: number) => number): string | undefined {
    const page = this.scan(HASH_CURSOR + randomBelow(HASH_END), DRAWN_AMONG);
    const names = page.next === 0 ? [...new Set([...page.names, ...this.scan(0, DRAWN_AMONG).names])] : page.names;
    return names[randomBelow(names.length)];
  }

  /** Writes the last version of each written key as a record of the journal. */
  writeJournal(writer: PageWriter): Pick<ThreadJournal, 'page' | 'records' | 'recordBytes'> {
    const records = new JournalRecords(writer.pageBytesMax);
    const pages = new JournalPages();
    let recordBytes = 0;
    const flush = (): void => {
      recordBytes += records.end;
      pages.append(writer, records.take(), '');
    };
    if (this.#isFlushed) records.byte(DatabaseRecord.flush);
    for (const [name, entry] of this.#written) {
      const top = entry.tree?.freeze();
      if (top !== undefined) writer.writeBelow(top);
      const names = appendKeyRecord(records.byte(DatabaseRecord.key), this.#hash.of(name), name, entry, top, writer);
      if (names !== '') records.held.push(names);
      records.onKeyRecord();
      records.endRecord();
      if (records.end >= PAGED_RECORD_BYTES) flush();
    }
    flush();
    return { page: writeList(writer, pages.levels.toReversed().join('')), records: this.#written.size, recordBytes };
  }
}
