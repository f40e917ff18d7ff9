/** Totals since the client was created. */
export interface Statistics {
  /** Operations called; a key of `getMany` or `setMany` counts as one. */
  operations: number;
  succeeded: number;
  /** Operations that failed without any effect. */
  notApplied: number;
  /** Operations that failed but may have been applied. */
  unknown: number;
  /** Attempts after the first one of an operation. */
  retries: number;
  /** Connections that were lost after they had been up. */
  connectionsLost: number;
  /** Connections made after the first ones to each node. */
  reconnects: number;
}

export function createStatistics(): Statistics {
  return { operations: 0, succeeded: 0, notApplied: 0, unknown: 0, retries: 0, connectionsLost: 0, reconnects: 0 };
}

/** `db.stats`: the totals, and the current load. */
export interface ClientStatistics extends Readonly<Statistics> {
  /** Operations that were called and have not ended. */
  readonly inProgress: number;
  /** The part of `inProgress` that waits in the client for a connection, or for capacity on one. */
  readonly queued: number;
  /** Connections that take requests. */
  readonly connections: number;
}
