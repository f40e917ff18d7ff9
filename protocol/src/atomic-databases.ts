/** An atomic database that has keys. */
export interface AtomicDatabaseSummary {
  readonly database: number;
  readonly keys: number;
  /** The size of its keys and values. */
  readonly bytes: number;
  /** The nodes that own it, in the order of preference. */
  readonly replicas: number[];
  /** Whether it refuses commands until a restore has finished it. */
  readonly isRestoring: boolean;
}

/** An item of `atomicDatabases` in a node's `status`: that node's replica of the database. */
export interface AtomicDatabaseReport extends AtomicDatabaseSummary {
  /** Rises with each write of the database. */
  readonly version: number;
}

/** The newest of the nodes' reports about each database, in the order of their numbers. */
export function newestAtomicDatabases(reports: readonly AtomicDatabaseReport[]): AtomicDatabaseSummary[] {
  const sorted = [...reports].sort((one, other) => one.database - other.database || other.version - one.version);
  return sorted
    .filter(({ database }, at) => database !== sorted[at - 1]?.database)
    .map(({ version: _version, ...summary }) => summary);
}
