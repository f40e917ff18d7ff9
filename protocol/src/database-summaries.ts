import { isAtomicDatabase } from './database-prefix.js';

/** A Redis database, as operators see it. The databases 0 to 15 lie all over the cluster, and have null for most figures. */
export interface DatabaseSummary {
  readonly database: number;
  /** Its application, and the number that it has there: `shop/0`. */
  readonly name?: string;
  readonly isAtomic: boolean;
  /** An estimate unless the database is atomic. */
  readonly keys: number;
  /** What counts against the limit. */
  readonly memoryBytes: number | null;
  /** Its `database.N.max_memory`. */
  readonly limitBytes: number | null;
  /** Where it evicts or refuses writes now: at its limit, or earlier if its replicas have less room. */
  readonly budgetBytes: number | null;
  /** Set if it refuses writes at its limit, or soon will. */
  readonly limitState?: 'near' | 'reached';
  readonly eviction: string;
  readonly proposer: number | null;
  /** In the order of preference; empty unless the database is atomic. */
  readonly replicas: number[];
  readonly commandsPerSecond: number | null;
  /** Whether it refuses commands until a restore has finished it. */
  readonly isRestoring: boolean;
}

/** An item of `databases` in a node's `status`. Its `commandsPerSecond` are those that this node has answered. */
export interface DatabaseReport extends Omit<DatabaseSummary, 'isAtomic'> {
  /** Rises with each write of an atomic database. */
  readonly version: number;
}

/** Joins the reports of all nodes. The result is in the order of the databases. */
export function summarizeDatabases(reports: readonly DatabaseReport[]): DatabaseSummary[] {
  const byDatabase = new Map<number, DatabaseReport[]>();
  for (const report of reports.toSorted((one, other) => one.database - other.database || other.version - one.version))
    byDatabase.set(report.database, [...(byDatabase.get(report.database) ?? []), report]);
  return [...byDatabase.values()].map((all) => {
    const { version, ...newest } = all[0];
    const sum = (field: 'keys' | 'commandsPerSecond'): number =>
      all.reduce((total, one) => total + (one[field] ?? 0), 0);
    const isAtomic = isAtomicDatabase(newest.database);
    const isFull = all.some((one) => one.version === version && one.limitState === 'reached');
    return {
      ...newest,
      ...(isFull && { limitState: 'reached' }),
      isAtomic,
      // Each node estimates the keys of the whole cluster.
      keys: isAtomic ? newest.keys : Math.max(1, Math.round(sum('keys') / all.length)),
      commandsPerSecond: newest.commandsPerSecond === null ? null : sum('commandsPerSecond'),
    };
  });
}
