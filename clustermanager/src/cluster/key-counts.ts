import { newestAtomicDatabases } from '@memdb/protocol';
import type { NodeStatus } from './node-report.js';

/** A node that serves, and its fraction of all replicas of partitions. */
export interface CountedNode {
  readonly status: NodeStatus | undefined;
  readonly share: number;
}

export interface KeyCounts {
  readonly keys: number;
  readonly databases: { database: number; keys: number }[];
  readonly atomicDatabases: ReturnType<typeof newestAtomicDatabases>;
}

/** Estimates the keys of the cluster, in all and by database, from what the live nodes hold. */
export function countKeys(live: readonly CountedNode[], replicas: number): KeyCounts {
  const liveShare = total(live, ({ share }) => share) || 1;
  const atomicDatabases = newestAtomicDatabases(live.flatMap(({ status }) => status?.atomicDatabases ?? []));
  // An atomic database is stored as one key.
  const copies = total(live, ({ status }) => (status?.storage?.keys ?? 0) - (status?.atomicDatabases?.length ?? 0));
  // Each node estimates the whole cluster from its share.
  const estimates: number[] = [];
  for (const { status, share } of live) {
    for (const [database, { keys }] of (status?.keyspace?.databases ?? []).entries())
      estimates[database] = (estimates[database] ?? 0) + (keys * share) / liveShare;
  }
  return {
    keys: Math.round(copies / (liveShare * replicas)) + total(atomicDatabases, ({ keys }) => keys),
    databases: [...estimates.map((keys, database) => ({ database, keys })), ...atomicDatabases]
      .filter(({ keys }) => keys > 0)
      .map(({ database, keys }) => ({ database, keys: Math.max(1, Math.round(keys)) })),
    atomicDatabases,
  };
}

/** The keys that one node holds, with those inside its atomic databases. */
export function keysOfNode({ storage, atomicDatabases = [] }: NodeStatus): number {
  return (storage?.keys ?? 0) + total(atomicDatabases, ({ keys }) => keys - 1);
}

function total<Item>(items: readonly Item[], read: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + read(item), 0);
}
