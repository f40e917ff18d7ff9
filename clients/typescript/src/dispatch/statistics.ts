/** Counts of operations and connections since the client was created. */
export interface Statistics {
  /** Number of operations called; each key of `getMany`, `setMany` or `deleteMany` counts as one. */
  operations: number;
  succeeded: number;
  /** Operations that failed without any effect. */
  notApplied: number;
  /** Operations that failed but may have been applied. */
  unknown: number;
  /** Number of retries, summed over all operations. */
  retries: number;
  /** Attempts of writes that were given up although they may have been applied, as when their node was lost. */
  repeats: number;
  /** Connections that were lost after they had been up. */
  connectionsLost: number;
  /** Number of connections that were opened to replace an earlier connection to the same node. */
  reconnects: number;
}

export function createStatistics(): Statistics {
  return {
    operations: 0,
    succeeded: 0,
    notApplied: 0,
    unknown: 0,
    retries: 0,
    repeats: 0,
    connectionsLost: 0,
    reconnects: 0,
  };
}

/** The value of `db.stats`: the client's cumulative counters and its current load. */
export interface ClientStatistics extends Readonly<Statistics> {
  /** Operations that were called and have not ended. */
  readonly inProgress: number;
  /** The part of `inProgress` that waits in the client for a connection, for capacity on one, or for earlier calls. */
  readonly queued: number;
  /** Number of connections that currently accept requests. */
  readonly connections: number;
}
