import { capabilitiesOf, formatOf, SerialContent } from '@memdb/protocol';
import { AtomicDatabase } from '../../collections/atomic-database.js';
import type { Entry } from '../../collections/entry.js';
import type { PageSource } from '../../collections/page-reader.js';
import type { KeyEntry, StoreEntry, WholeCounter } from '../../migrate/entry.js';
import { atomicDatabaseOfRoot } from '../../migrate/key-address.js';
import {
  hasAllPages,
  hasDueKeys,
  openRoot,
  ownExpiryOf,
  partsOfCollection,
  partsOfSpaceRoot,
  spaceBytesOf,
} from '../../migrate/root-elements.js';
import { isHiddenKey, isLibrariesKey } from '../../model/libraries-key.js';
import { isEntryKind, RecordKind } from '../../model/record.js';
import type { DescribedRecord } from '../../storage/recovery/log-inspect.js';
import { type LocalBackup, segmentsOf } from '../local-backup.js';
import { changedFileError } from '../verify-backup.js';
import { BackupLogs, type ReadProgress } from './backup-logs.js';
import { CounterTotals } from './counter-totals.js';
import { DatabaseSnapshot } from './database-snapshot.js';
import { HashGroups } from './hash-groups.js';
import { KeyCounter, type KeyCounts } from './key-counter.js';
import { NewestIndex } from './newest-index.js';
import { RestorePart } from './restore-part.js';

const INDEX_BYTES_MAX: number = 32 * 1024 * 1024;

export interface ContentsOptions {
  /** Default: all of the backup. */
  readonly part?: RestorePart;
  /** Returns the current Unix time in milliseconds, to detect expired values. */
  readonly nowMs: () => number;
  /** How much of the index stays in memory while the logs are read. */
  readonly indexBytesMax?: number;
  /** Returns the listener for one pass over the backup. `doing` is a word for that pass. */
  readonly progressOf?: ((doing: string) => ReadProgress) | undefined;
  /** Sees all that `entries` will yield, which saves a pass. */
  readonly onEntry?: ((entry: StoreEntry) => void) | undefined;
}

export interface BackupCounts extends KeyCounts {
  readonly deleted: number;
  /** The number of collections, spaces and atomic databases that are not whole. They are not among `keys`. */
  readonly torn: number;
  /** The number of counters that are not 0. */
  readonly counters: number;
}

/** The newest version of every key and counter in a part of a backup (docs/design/backup-format.md#restoring). */
export class BackupContents {
  readonly logs: BackupLogs;
  readonly counts: BackupCounts;
  /** In the order of their numbers. */
  readonly atomicDatabases: DatabaseSnapshot[] = [];
  /** The parts of the hash that holds the libraries of functions. */
  readonly libraries: KeyEntry[] = [];
  /** The stored keys of the collections, spaces and atomic databases that are not whole. */
  readonly torn: Uint8Array[] = [];
  readonly #part: RestorePart;
  readonly #nowMs: () => number;
  /** Whether a space with an expiry has outlasted its keys in the cluster of the backup. */
  readonly #hasEmptySpaces: boolean;
  readonly #totals: CounterTotals;
  /** For each file, a bit for each record: whether it is to be restored. */
  readonly #chosen: readonly Uint8Array[];

  constructor(backup: LocalBackup, options: ContentsOptions) {
    const { part = new RestorePart(), indexBytesMax = INDEX_BYTES_MAX, nowMs, progressOf } = options;
    const logBytes = segmentsOf(backup).reduce((sum, { bytes }) => sum + bytes, 0);
    const index = new NewestIndex(new HashGroups(logBytes, indexBytesMax, backup.spool));
    this.#totals = new CounterTotals(new HashGroups(logBytes, indexBytesMax, backup.spool), part);
    this.#part = part;
    this.#nowMs = nowMs;
    this.logs = new BackupLogs(
      backup,
      (record, file) => {
        if (isEntryKind(record.kind) || record.kind === RecordKind.register) this.#totals.add(record, file);
        else if (part.hasStoredKey(record.bytes, record.keyStart, record.keyLength)) index.add(record, file);
      },
      progressOf?.('read'),
    );
    this.#hasEmptySpaces = capabilitiesOf(this.logs.topology ? formatOf(this.logs.topology) : 0).emptySpaces;
    this.#chosen = this.logs.files.map(({ records }) => new Uint8Array(Math.ceil(records / 8)));
    let [deleted, counters] = [0, 0];
    index.eachNewest(
      this.logs,
      ({ content, file, ordinal }) => {
        if (content === SerialContent.value) this.#chosen[file][ordinal >> 3] |= 1 << (ordinal & 7);
        else deleted++;
      },
      progressOf?.('indexed'),
    );
    for (const _ of this.counters()) counters++;
    this.counts = { ...this.#takeStock(options), deleted, torn: this.torn.length, counters };
  }

  counters(): Generator<WholeCounter, void> {
    return this.#totals.values(this.logs, this.#nowMs());
  }

  /** The keys of the databases 0 to 15 that have not expired by now, in the database that gets them. */
  *entries(): Generator<StoreEntry, void> {
    for (const { record, file } of this.#chosenRecords())
      if (!this.#hasExpired(record)) for (const entry of this.#entriesOf(record, file)) yield this.#part.place(entry);
  }

  /** Counts the keys, and sets aside each record that is not for `entries`. */
  #takeStock({ onEntry, progressOf }: ContentsOptions): KeyCounts {
    const counter = new KeyCounter(this.logs.topology?.applications?.all);
    for (const { record, file, ordinal } of this.#chosenRecords(progressOf?.('counted'))) {
      const isAside = !this.#hasExpired(record) && this.#setAside(record, file);
      const hasExpired = !isAside && (this.#hasExpired(record) || this.#isEmptied(record, file));
      if (!isAside) this.#count(counter, record, file, hasExpired);
      if (hasExpired || isAside) {
        this.#chosen[file][ordinal >> 3] &= ~(1 << (ordinal & 7));
        continue;
      }
      if (onEntry !== undefined) for (const entry of this.#entriesOf(record, file)) onEntry(this.#part.place(entry));
    }
    for (const snapshot of this.atomicDatabases.splice(0).sort((one, other) => one.number - other.number)) {
      const count = snapshot.count(this.#nowMs());
      counter.addToDatabase(snapshot.number, count.keys);
      counter.expired += count.expired;
      // A database without chosen keys matters only to a restore that may empty it.
      if (count.keys > 0 || (this.#part.prefix === '' && !this.#part.isGivenBack(snapshot.target)))
        this.atomicDatabases.push(snapshot);
    }
    return counter.counts;
  }

  #count(counter: KeyCounter, record: DescribedRecord, file: number, hasExpired: boolean): void {
    // A space that is not whole gets here only if it has expired.
    if (isSpace(record) && (!hasExpired || hasAllPages(record.value, this.#pagesOf(file))))
      counter.addSpace(record, this.#pagesOf(file), hasExpired, this.#nowMs());
    else if (hasExpired) counter.expired++;
    else counter.add(record.key);
  }

  /** Notes an atomic database, a hidden key, a collection that is not whole, or what is not the chosen space. False for any other record. */
  #setAside(record: DescribedRecord, file: number): boolean {
    const { key, value, serial } = record;
    if (this.#part.space !== undefined && !isSpace(record)) return true;
    if (serial?.hasRoot !== true) return isHiddenKey(key);
    const source = this.#pagesOf(file);
    const database = atomicDatabaseOfRoot(key);
    if (!hasAllPages(value, source)) this.torn.push(key.slice());
    else if (isLibrariesKey(key)) this.libraries.push(...this.#partsOfCollection(record, file));
    else {
      const content = database === undefined ? undefined : openRoot(value, source);
      if (database === undefined || !(content instanceof AtomicDatabase)) return false;
      if (content.isRestoring) this.torn.push(key.slice());
      else this.atomicDatabases.push(new DatabaseSnapshot(database, value.slice(), source, this.#part));
    }
    return true;
  }

  #hasExpired({ expiresAtMs }: DescribedRecord): boolean {
    return expiresAtMs !== undefined && expiresAtMs <= this.#nowMs();
  }

  /** A space without an expiry ends with its last key, job and receipt, which its record need not tell. */
  #isEmptied(record: DescribedRecord, file: number): boolean {
    if (!isSpace(record) || !hasDueKeys(record.value, this.#nowMs())) return false;
    const reading = { nowMs: this.#nowMs(), keepsEmpty: this.#hasEmptySpaces };
    for (const _ of partsOfSpaceRoot({ expiresAtMs: undefined, ...record }, this.#pagesOf(file), reading)) return false;
    return true;
  }

  #entriesOf(record: DescribedRecord, file: number): Iterable<StoreEntry> {
    const { key, value, expiresAtMs, serial } = record;
    if (serial?.hasRoot !== true) return [{ kind: 'key', key, value, expiresAtMs }];
    if (!isSpace(record)) return this.#partsOfCollection(record, file);
    const reading = { nowMs: this.#nowMs(), keepsEmpty: this.#hasEmptySpaces, skipsJobs: this.#part.isRenamed };
    return partsOfSpaceRoot({ key, value, expiresAtMs }, this.#pagesOf(file), reading);
  }

  #partsOfCollection({ key, value, expiresAtMs }: DescribedRecord, file: number): Iterable<KeyEntry> {
    const entry = openRoot(value, this.#pagesOf(file)).get('') as Entry;
    return partsOfCollection({ key: key.slice(), expiresAtMs: ownExpiryOf(value, expiresAtMs) }, entry);
  }

  #pagesOf(file: number): PageSource {
    return this.logs.pages.sourceFor(this.logs.files[file].log);
  }

  /** Reads only the files that have a chosen record. */
  *#chosenRecords(onRead?: ReadProgress): Generator<{ record: DescribedRecord; file: number; ordinal: number }, void> {
    let doneBytes = 0;
    for (const [file, bits] of this.#chosen.entries()) {
      const { segment, records } = this.logs.files[file];
      onRead?.(doneBytes, this.logs.bytes);
      doneBytes += segment.bytes;
      if (bits.every((byte) => byte === 0)) continue;
      const cursor = this.logs.open(file);
      while (cursor.next()) {
        const { ordinal } = cursor;
        if (bits[ordinal >> 3] & (1 << (ordinal & 7))) yield { record: cursor.describe(), file, ordinal };
      }
      if (cursor.ordinal + 1 !== records) throw changedFileError(segment.file, cursor.end);
    }
  }
}

function isSpace({ value, serial }: DescribedRecord): boolean {
  return serial?.hasRoot === true && spaceBytesOf(value) !== undefined;
}
