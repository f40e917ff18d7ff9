import {
  byteText,
  CollectionType,
  keyHash,
  Namespace,
  partitionOfHash,
  type UsagePage,
  type UsageRequest,
  viewOf,
} from '@memdb/protocol';
import type { AtomicDatabase } from '../collections/atomic-database.js';
import type { Entry } from '../collections/entry.js';
import { opening } from '../collections/open.js';
import { AbsentPageError, PageReader } from '../collections/page-reader.js';
import { storedDatabaseRoot } from '../collections/stored-database.js';
import { runSlice, type Sliced } from '../collections/work.js';
import type { WorkingSet } from '../collections/working-set.js';
import { DATABASE_PREFIX_BYTES, databaseAt, databaseKeyPrefix, isAtomicDatabase } from '../model/database-prefix.js';
import { isHiddenKey } from '../model/libraries-key.js';
import { contentsOffset, latin1Of, readSummary } from '../model/page.js';
import { namespaceOf, RecordKind, recordBytes } from '../model/record.js';
import { collectionRootOffset } from '../model/serial-record.js';
import { FoundRecord } from '../storage/index/found-record.js';
import { PARTITION_END_POSITION } from '../storage/index/hash-table.js';
import type { Store } from '../storage/store.js';
import { UsageTally } from './usage-tally.js';

/** The work of one page, about a millisecond: ranges of 256 index slots, or keys of an atomic database. */
const INDEX_RANGES_PER_PAGE = 12;
const ATOMIC_KEYS_PER_PAGE = 256;
const REPLAY_FUEL_PER_PAGE = 400_000;
const NO_BYTES = new Uint8Array(0);
/** The `after` of all pages of an atomic database but the first. */
const GOES_ON: string = btoa('+');

/** An atomic database as it was when a report on it began. */
interface Reading {
  readonly database: number;
  readonly pages: PageReader;
  readonly opening: Sliced<WorkingSet>;
  /** Undefined until its journal is replayed. */
  content: AtomicDatabase | undefined;
}

/** The one that a store's last request has read. */
const readings: WeakMap<Store, Reading> = new WeakMap();

/** The partition that a request for a page of `usage` reads. */
export function partitionOfUsage({ database, place }: UsageRequest, store: Store): number {
  if (database === undefined || !isAtomicDatabase(database)) return place.partition;
  return partitionOfHash(hashOfRoot(database, store), store.placement.partitions);
}

/**
 * Adds up the memory of some keys of this replica, as `MEMORY USAGE` counts it. Returns undefined if the request is
 * about an atomic database that this replica does not have whole. `nowMs` is the wall clock.
 */
export function readUsagePage(request: UsageRequest, store: Store, nowMs: number): UsagePage | undefined {
  const { database } = request;
  return database !== undefined && isAtomicDatabase(database)
    ? readAtomicDatabase(database, request, store, nowMs)
    : { ...readPartition(request, store, nowMs), records: store.partitionVersions.keyCountOf(request.place.partition) };
}

function readPartition(request: UsageRequest, store: Store, nowMs: number): UsagePage {
  const { scanWindow: window } = store;
  const tally = new UsageTally(request.prefix.length);
  const prefix = byteText(request.prefix);
  const record = new FoundRecord();
  const addRecord = (place: number): void => {
    const segment = window.segmentOf(place);
    const offset = window.offsetOf(place);
    record.read(segment, offset, window.keyLengthOf(place));
    const { bytes, view, keyStart, keyLength, expiresAtMs } = record;
    const isKey = namespaceOf(segment.kindAt(offset)) === Namespace.key;
    const database = isKey ? databaseAt(view, keyStart, keyLength) : 0;
    if (database !== (request.database ?? database) || isHiddenKey(bytes, keyStart, keyLength)) return;
    const root = collectionRootOffset(view, offset);
    // A flipped bit could lead the read of a collection's summary anywhere.
    if (root !== 0) record.verify();
    const summary = root === 0 ? undefined : readSummary(view, contentsOffset(view, root));
    const hasValue = record.kind === RecordKind.value && (expiresAtMs === 0 || expiresAtMs > nowMs);
    if (hasValue && isAtomicDatabase(database) && summary?.type === CollectionType.database) {
      tally.atomicDatabases.push(database);
      return;
    }
    const name = latin1Of(bytes, database === 0 ? keyStart : keyStart + DATABASE_PREFIX_BYTES, keyStart + keyLength);
    if (!name.startsWith(prefix)) return;
    if (!isKey) tally.counterBytes += segment.recordSizeAt(offset);
    else if (!hasValue) tally.deletedBytes += segment.recordSizeAt(offset) + (summary?.bytes ?? 0);
    else {
      const size = summary?.type
        ? recordBytes(name.length, 0) + summary.bytes
        : recordBytes(name.length, record.valueLength);
      tally.add({ database, name, type: summary?.type ?? 0, bytes: size, expiresAtMs });
    }
  };
  let { position, after } = request.place;
  for (let ranges = 0; ranges < INDEX_RANGES_PER_PAGE && position < PARTITION_END_POSITION; ranges++) {
    window.collect(request.place.partition, position, after, NO_BYTES, undefined);
    for (let place = 0; place < window.count; place++) addRecord(place);
    position = window.truncated ? window.positionOf(window.count - 1) : window.end;
    after = window.truncated ? window.keyOf(window.count - 1) : NO_BYTES;
  }
  return tally.page(position < PARTITION_END_POSITION ? { position, after: btoa(byteText(after)) } : undefined);
}

function readAtomicDatabase(
  database: number,
  { prefix, place }: UsageRequest,
  store: Store,
  nowMs: number,
): UsagePage | undefined {
  const tally = new UsageTally(prefix.length);
  const isFirst = place.position === 0 && place.after.length === 0;
  let reading = isFirst ? undefined : readings.get(store);
  readings.delete(store);
  if (reading?.database !== database) {
    const root = storedDatabaseRoot(store, databaseKeyPrefix(database), hashOfRoot(database, store));
    if (root === 'incomplete') return undefined;
    if (root === undefined) return tally.page(undefined);
    const pages = new PageReader(store.pages);
    reading = { database, pages, opening: opening(root.collection, pages), content: undefined };
  }
  let next: number | undefined = place.position;
  try {
    reading.content ??= runSlice(reading.opening, reading.pages.work, REPLAY_FUEL_PER_PAGE).value as
      | AtomicDatabase
      | undefined;
    if (reading.content !== undefined)
      next = addKeys(tally, database, reading.content, place.position, byteText(prefix), nowMs);
  } catch (error) {
    if (!(error instanceof AbsentPageError)) throw error;
    // A checkpoint has replaced those pages. Keys keep their positions, so the next request goes on in the new ones.
    return new UsageTally(prefix.length).page({ position: place.position, after: GOES_ON });
  }
  if (next !== undefined) readings.set(store, reading);
  return tally.page(next === undefined ? undefined : { position: next, after: GOES_ON });
}

/** Returns the position of the next page, if there is one. */
function addKeys(
  tally: UsageTally,
  database: number,
  content: AtomicDatabase,
  position: number,
  prefix: string,
  nowMs: number,
): number | undefined {
  const { names, next } = content.scan(position, ATOMIC_KEYS_PER_PAGE);
  for (const name of names.filter((name) => name.startsWith(prefix))) {
    // Its time is 0, at which no key has expired.
    const { type, bytes: size, expiresAtMs } = content.get(name) as Entry;
    const bytes = recordBytes(name.length, 0) + size;
    if (expiresAtMs !== 0 && expiresAtMs <= nowMs) tally.deletedBytes += bytes;
    else tally.add({ database, name, type, bytes, expiresAtMs });
  }
  content.trim(0, 2 * ATOMIC_KEYS_PER_PAGE);
  return next === 0 ? undefined : next;
}

function hashOfRoot(database: number, store: Store): number {
  const key = databaseKeyPrefix(database);
  return keyHash(key, viewOf(key), 0, key.length, store.placement.hashSeed);
}
