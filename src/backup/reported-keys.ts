import { type Client, MemDbError, type NodeSnapshot, type TopologyDescription } from '@memdb/client';
import {
  type AtomicDatabaseReport,
  type EncryptionReport,
  type NodeFormats,
  newestAtomicDatabases,
  type WireApplications,
} from '@memdb/protocol';
import { type DatabaseOwners, ownersAmong } from '../model/database-names.js';
import { PARTITIONED_DATABASES } from '../model/database-prefix.js';
import { readStatuses } from '../provisioning/node-statuses.js';
import { messageOf } from '../terminal/cli-error.js';
import { type KeysByDatabase, type MainStoreKeys, mainStoresOf } from './backup-manifest.js';

/** The fields of a node's status that a backup reads. */
export interface KeyReport {
  readonly number: number;
  readonly formats?: NodeFormats;
  /** The node's estimate for the whole cluster: its own keys, scaled by its share of the partitions. */
  readonly keyspace?: { readonly databases: readonly { readonly keys: number }[] };
  readonly storage?: { readonly tombstones: number };
  readonly atomicDatabases?: readonly AtomicDatabaseReport[];
  readonly applications?: WireApplications;
  readonly encryption?: EncryptionReport;
  /** It changes whenever the node proposes a receipt, or the end of a job. */
  readonly onceSteps?: string;
}

/** The reports of those of these nodes that answer. */
export async function readKeyReports(
  client: Client,
  nodes: readonly number[],
  timeoutMs: number,
): Promise<KeyReport[]> {
  const { statuses } = await readStatuses<KeyReport>(client, nodes, timeoutMs);
  return statuses.filter(({ keyspace }) => keyspace !== undefined);
}

export function reportedApplications(reports: readonly KeyReport[]): DatabaseOwners {
  const lists = reports.flatMap(({ applications }) => applications ?? []);
  return ownersAmong(lists.sort((one, other) => other.revision - one.revision).at(0)?.all);
}

/** The atomic databases that a restore has begun and not finished. */
export function unfinishedDatabases(reports: readonly KeyReport[]): number[] {
  return newestAtomicDatabases(reports.flatMap(({ atomicDatabases = [] }) => atomicDatabases))
    .filter(({ isRestoring }) => isRestoring)
    .map(({ database }) => database);
}

/**
 * The keys of each database, as the nodes count them. A backup reads only what has changed, and so cannot count them
 * itself. Undefined if no node reports them.
 */
export function reportedKeys(
  reports: readonly KeyReport[],
  { owners }: TopologyDescription,
): KeysByDatabase | undefined {
  if (reports.length === 0) return undefined;
  const shares = reports.map(({ number }) => owners.filter((replicas) => replicas.includes(number)).length);
  const keys: Record<number, number> = {};
  for (let database = 0; database < PARTITIONED_DATABASES; database++) {
    const counts = reports.map(({ keyspace }) => keyspace?.databases[database]?.keys ?? 0);
    keys[database] = shares.every((share) => share === owners.length) ? median(counts) : weightedMean(counts, shares);
  }
  for (const { database, replicas } of reports.flatMap(({ atomicDatabases = [] }) => atomicDatabases)) {
    const counts = reports
      .filter(({ number }) => replicas.includes(number))
      .map(({ atomicDatabases }) => atomicDatabases?.find((one) => one.database === database)?.keys ?? 0);
    keys[database] = median(counts);
  }
  for (const database of unfinishedDatabases(reports)) keys[database] = 0;
  return Object.fromEntries(Object.entries(keys).filter(([, count]) => count > 0));
}

export interface MainStoreCounts {
  /** Undefined unless a majority of the replicas of each partition has counted. */
  readonly mainStores: MainStoreKeys[] | undefined;
  /** With them: the keys of database 0, where a space is one unless it has only jobs or receipts. */
  readonly names?: number;
  /** Why they are undefined, unless it is only that the nodes are of release 0.9.0. */
  readonly failure?: string | undefined;
}

/** Lets the nodes count the keys of each main store, with those inside spaces. It never rejects. */
export async function countMainStores(
  snapshots: readonly NodeSnapshot[],
  { owners }: TopologyDescription,
): Promise<MainStoreCounts> {
  const byNode = new Map<number, { readonly keys: Map<string, number>; names: number }[]>();
  let failure: string | undefined;
  const countAt = async (snapshot: NodeSnapshot): Promise<void> => {
    const byPartition = owners.map(() => ({ keys: new Map<string, number>(), names: 0 }));
    try {
      for await (const { partition, application, keys, names } of snapshot.countKeys()) {
        const counts = byPartition[partition];
        counts.keys.set(application, (counts.keys.get(application) ?? 0) + keys);
        counts.names += names;
      }
      byNode.set(snapshot.number, byPartition);
    } catch (error) {
      if (!(error instanceof MemDbError && error.code === 'bad-request'))
        failure = `node ${snapshot.number}: ${messageOf(error)}`;
    }
  };
  await Promise.all(snapshots.map(countAt));
  const totals = new Map<string, number>();
  let names = 0;
  for (const [partition, replicas] of owners.entries()) {
    const counts = replicas.flatMap((node) => byNode.get(node)?.[partition] ?? []);
    // A single replica may be the one that has missed a deletion.
    if (2 * counts.length <= replicas.length) return { mainStores: undefined, failure };
    for (const application of new Set(counts.flatMap((one) => [...one.keys.keys()])))
      totals.set(
        application,
        (totals.get(application) ?? 0) + median(counts.map((one) => one.keys.get(application) ?? 0)),
      );
    names += median(counts.map((one) => one.names));
  }
  return { mainStores: mainStoresOf(totals), names };
}

/** The keys of each database, with this number for database 0 if it is known. */
export function withNames(keys: KeysByDatabase | undefined, names: number | undefined): KeysByDatabase | undefined {
  if (keys === undefined || names === undefined) return keys;
  return Object.fromEntries(Object.entries({ ...keys, 0: names }).filter(([, count]) => count > 0));
}

/** Ignores a replica that lags. Of two counts it takes the lower, since the other may have missed a flush. */
function median(counts: readonly number[]): number {
  return counts.toSorted((one, other) => one - other)[(counts.length - 1) >> 1];
}

function weightedMean(counts: readonly number[], weights: readonly number[]): number {
  const all = weights.reduce((sum, weight) => sum + weight, 0);
  return Math.round(counts.reduce((sum, count, at) => sum + count * weights[at], 0) / all);
}
