import type { Client, TopologyDescription } from '@memdb/client';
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
import type { KeysByDatabase } from './backup-manifest.js';

/** The fields of a node's status that a backup reads. */
interface KeyReport {
  readonly number: number;
  readonly formats?: NodeFormats;
  /** The node's estimate for the whole cluster: its own keys, scaled by its share of the partitions. */
  readonly keyspace?: { readonly databases: readonly { readonly keys: number }[] };
  readonly storage?: { readonly tombstones: number };
  readonly atomicDatabases?: readonly AtomicDatabaseReport[];
  readonly applications?: WireApplications;
  readonly encryption?: EncryptionReport;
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

/** Ignores a replica that lags. Of two counts it takes the lower, since the other may have missed a flush. */
function median(counts: readonly number[]): number {
  return counts.toSorted((one, other) => one - other)[(counts.length - 1) >> 1];
}

function weightedMean(counts: readonly number[], weights: readonly number[]): number {
  const all = weights.reduce((sum, weight) => sum + weight, 0);
  return Math.round(counts.reduce((sum, count, at) => sum + count * weights[at], 0) / all);
}
