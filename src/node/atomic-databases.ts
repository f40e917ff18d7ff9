import { type AtomicDatabaseReport, keyHash, partitionOfHash, viewOf, type WireTopology } from '@memdb/protocol';
import { preferenceListOf } from '../cluster/epochs/epoch-roles.js';
import { NO_FACTS } from '../collections/collection.js';
import { factsOf } from '../collections/open.js';
import { PageReader } from '../collections/page-reader.js';
import { storedDatabaseRoot } from '../collections/stored-database.js';
import { DATABASES, databaseKeyPrefix, PARTITIONED_DATABASES } from '../model/database-prefix.js';
import { liveBytesOf } from '../model/eviction-policy.js';
import type { AtomicFacts } from '../redis/admin/all-endpoints.js';
import type { Store } from '../storage/store.js';
import type { NodeState } from './status.js';

/** The atomic databases with keys of which this node is a replica, as its own store has them. */
export function reportAtomicDatabases({
  topology,
  number,
  store,
}: {
  topology: WireTopology | undefined;
  number: number;
  store: Store | undefined;
}): AtomicDatabaseReport[] {
  if (topology === undefined || store === undefined || store.census.atomicDatabases === 0) return [];
  const { hashSeed } = store.placement;
  const pages = new PageReader(store.pages);
  const reports: AtomicDatabaseReport[] = [];
  for (let database = PARTITIONED_DATABASES; database < DATABASES; database++) {
    const key = databaseKeyPrefix(database);
    const hash = keyHash(key, viewOf(key), 0, key.length, hashSeed);
    const partition = partitionOfHash(hash, topology.partitions);
    const replicas = [...preferenceListOf(topology.owners, topology.replicas, partition)];
    const root = replicas.includes(number) ? storedDatabaseRoot(store, key, hash) : undefined;
    if (root === undefined || root === 'incomplete') continue;
    const { collection, version } = root;
    const { keys, isRestoring } = factsOf(collection, pages);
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

/** For INFO: the atomic databases that this node holds, and those that have a limit or evict. */
export function atomicFactsOf({ store, replication }: NodeState): AtomicFacts[] {
  if (store === undefined || replication === undefined) return [];
  const all: AtomicFacts[] = [];
  for (let database = PARTITIONED_DATABASES; database < DATABASES; database++) {
    const evictor = replication.budgets.evictorOf(database);
    const budgetBytes = replication.budgets.budgetOf(database);
    const isBounded = evictor !== undefined || budgetBytes !== undefined;
    if (!isBounded && store.census.atomicDatabases === 0) continue;
    const key = databaseKeyPrefix(database);
    const hash = keyHash(key, viewOf(key), 0, key.length, replication.hashSeed);
    const stored = replication.sets.ofHash(hash).coordinates ? storedDatabaseRoot(store, key, hash) : undefined;
    const root = stored === 'incomplete' ? undefined : stored;
    if (root === undefined && !isBounded) continue;
    const { keys, expiring, isRestoring } = root ? factsOf(root.collection, new PageReader(store.pages)) : NO_FACTS;
    all.push({
      database,
      version: root?.version ?? 0,
      keys: keys - Number(isRestoring),
      expiring,
      liveBytes: liveBytesOf(root?.collection.bytes ?? 0, keys),
      budgetBytes,
      evictions: evictor?.evictions ?? 0,
    });
  }
  return all;
}
