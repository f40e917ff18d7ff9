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
import { AtomicDatabase } from '../collections/atomic-database.js';
import { PageReader } from '../collections/page-reader.js';
import { storedDatabaseRoot } from '../collections/stored-database.js';
import { DATABASE_PREFIX_BYTES, databaseAt, databaseKeyPrefix, isAtomicDatabase } from '../model/database-prefix.js';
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
const NO_BYTES = new Uint8Array(0);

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
    : readPartition(request, store, nowMs);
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
    if (database !== (request.database ?? database)) return;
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
  const pages = new PageReader(store.pages);
  const root = storedDatabaseRoot(store, pages, databaseKeyPrefix(database), hashOfRoot(database, store));
  if (root === 'incomplete') return undefined;
  if (root === undefined) return tally.page(undefined);
  // At the time 0 no key has expired, so reading removes none.
  const content = new AtomicDatabase(root.collection.tree, { pages, nowMs: 0, version: root.version });
  const { names, next } = content.scan(place.position, ATOMIC_KEYS_PER_PAGE);
  const start = byteText(prefix);
  for (const name of names.filter((name) => name.startsWith(start))) {
    const { value, collection, expiresAtMs } = content.get(name);
    const bytes = recordBytes(name.length, value?.length ?? 0) + (collection?.bytes ?? 0);
    if (expiresAtMs !== 0 && expiresAtMs <= nowMs) tally.deletedBytes += bytes;
    else tally.add({ database, name, type: collection?.type ?? 0, bytes, expiresAtMs });
  }
  return tally.page(next === 0 ? undefined : { position: next, after: '' });
}

function hashOfRoot(database: number, store: Store): number {
  const key = databaseKeyPrefix(database);
  return keyHash(key, viewOf(key), 0, key.length, store.placement.hashSeed);
}
