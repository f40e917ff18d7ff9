import type { WireTopology } from '@memdb/protocol';
import type { KeyEstimate } from '../redis/commands/core/command-context.js';
import type { DatabaseCount } from '../storage/index/key-census.js';
import type { Store } from '../storage/store.js';

/** Estimated key counts of the whole cluster. */
export interface KeyCounts {
  /** Estimated key counts of each Redis database, indexed by database number. */
  readonly databases: readonly DatabaseCount[];
  /**
   * Estimated number of entries that a full scan visits: keys of all databases (deleted and expired too), and counters.
   */
  readonly versions: number;
}

/** The estimated key count of one Redis database, and the cost of scanning it, as the DBSIZE command needs them. */
export function keyEstimateOfDatabase({ databases, versions }: KeyCounts, database: number): KeyEstimate {
  return { keys: databases[database].keys, versions };
}

/**
 * Estimates the keys of the cluster from those that a node holds, since keys are spread evenly over the partitions.
 * Undefined while the node owns none.
 */
export function estimateClusterKeyspace(
  { topology, number, store }: { topology: WireTopology | undefined; number: number; store: Store | undefined },
  nowMs: number,
): KeyCounts | undefined {
  const owned = topology?.owners.filter((replica) => replica === number).length ?? 0;
  if (topology === undefined || store === undefined || owned === 0) return undefined;
  const scaled = (count: number): number => Math.round((count * topology.partitions) / owned);
  const { keys, tombstones, entries } = store.stats();
  return {
    databases: store.census
      .countsByDatabase(nowMs)
      .map((held) => ({ ...held, keys: scaled(held.keys), expiring: scaled(held.expiring) })),
    versions: scaled(keys + tombstones + entries),
  };
}
