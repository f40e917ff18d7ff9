import {
  type AtomicDatabaseReport,
  CollectionType,
  keyHash,
  partitionOfHash,
  viewOf,
  type WireTopology,
} from '@memdb/protocol';
import { preferenceListOf } from '../cluster/epochs/epoch-roles.js';
import { AtomicDatabase } from '../collections/atomic-database.js';
import { type Collection, decodeRoot } from '../collections/collection.js';
import { PageReader } from '../collections/page-reader.js';
import { DATABASES, databaseKeyPrefix, PARTITIONED_DATABASES, RESTORE_MARKER } from '../model/database-prefix.js';
import { latin1Of } from '../model/page.js';
import type { Store } from '../storage/store.js';

/** The atomic databases with keys of which this node is a replica, as its own store has them. */
export function reportAtomicDatabases(
  { topology, number, store }: { topology: WireTopology | undefined; number: number; store: Store | undefined },
  nowMs: number,
): AtomicDatabaseReport[] {
  if (topology === undefined || store === undefined || store.census.atomicDatabases === 0) return [];
  const { hashSeed } = store.placement;
  const pages = new PageReader(store.pages);
  const reports: AtomicDatabaseReport[] = [];
  for (let database = PARTITIONED_DATABASES; database < DATABASES; database++) {
    const key = databaseKeyPrefix(database);
    const hash = keyHash(key, viewOf(key), 0, key.length, hashSeed);
    const partition = partitionOfHash(hash, topology.partitions);
    const replicas = [...preferenceListOf(topology.owners, topology.replicas, partition)];
    const root = replicas.includes(number) ? storedRoot(store, pages, key, hash) : undefined;
    if (root === undefined) continue;
    const { collection, version } = root;
    const content = new AtomicDatabase(collection.tree, { pages, nowMs, version });
    const { keys } = content.size;
    const isRestoring = content.get(RESTORE_MARKER).value !== undefined;
    if (keys !== 0)
      reports.push({
        database,
        keys: keys - Number(isRestoring),
        bytes: collection.bytes,
        replicas,
        isRestoring,
        version,
      });
  }
  return reports;
}

/** Undefined unless the key holds an atomic database whose pages are all here. */
function storedRoot(
  store: Store,
  pages: PageReader,
  key: Uint8Array,
  hash: number,
): { readonly collection: Collection; readonly version: number } | undefined {
  const { found } = store;
  if (!store.lookup(hash, viewOf(key), 0, key.length) || !found.serial || !found.head.isCollection) return undefined;
  found.verify();
  const root = found.bytes.subarray(found.valueStart, found.valueStart + found.valueLength);
  if (!store.pages.hasAllPagesOfRoot(root)) return undefined;
  const { collection } = decodeRoot(latin1Of(root, 0, root.length), pages);
  return collection?.type === CollectionType.database ? { collection, version: found.counter } : undefined;
}
